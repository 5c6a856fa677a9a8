//! A lease on being the only one: a worker that is cut off from everything ends by itself before another one starts
//! elsewhere.
//!
//! The program `honey-lease` is process 1 of the worker's container. It asks DNS servers again and again whether the
//! worker's cluster may run singletons, and ends the worker when nobody has said so for the length of the lease. Whoever
//! takes over changes the answer first, and then waits for that length and for [`SPREAD`].
//!
//! As a start fence alone it waits for the same answer, and then runs the worker for good: a cluster that comes back from the
//! dead starts nothing, but nobody can wait for a worker to end.
//!
//! The answer is the name that machines ask before k3s starts. It is outside of every cluster, and asking for it takes no
//! credential and no server of ours. The cluster's own API would say yes to a worker that is cut off together with it; the
//! ledger beside the state may be a folder of one operator, and its keys belong into no pod.
//!
//! | File | What it is |
//! |---|---|
//! | `lease` | when the command starts, is told to end, and is killed; pure |
//! | `says` | what the name says, and by which records; pure |
//! | `question` | a question to a DNS server, and what the answer says; pure |
//! | `terms` | what a container runs instead of its command; pure |
//! | `main`, `hold`, `ask` | the program: processes and signals, sockets |
//! | `copy` | the program brings itself from its image into a volume |

mod fence_status;
mod lease;
mod question;
mod terms;

use std::time::Duration;

pub use fence_status::{FENCED, FenceStatus, MAY_START, Wording};
pub use lease::{Lease, Order};
pub use question::Question;
pub use terms::{COPY, FILE, FOLDER, PROGRAM, STARTED, Terms};

/// The program's version: honey's, and a number that grows whenever pods call it in a new way. A cluster gets the program
/// anew where it has another version.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), "+3");

/// How much longer than a lease whoever takes over has to wait: until every name server of the zone tells the change, and
/// no cache knows the earlier answer any more. Differences between clocks are in it too.
pub const SPREAD: Duration = Duration::from_mins(1);
