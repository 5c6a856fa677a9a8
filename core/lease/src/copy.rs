//! The program as an init container: it copies itself into a volume, where containers of any image find it.

use std::{
    fs::{self, Permissions},
    io,
    os::unix::fs::PermissionsExt as _,
};

use crate::hold::ITSELF;

/// Everybody may run the copy, and nobody changes it.
const MODE: u32 = 0o555;

/// Copies the program to a path, in the place of what is there: after its machine has started anew, a pod has its old
/// volume and runs its init containers again.
///
/// # Errors
/// Where it cannot be written there.
pub(crate) fn to(path: &str) -> io::Result<u8> {
    // Where something is there and stays, the copy says why.
    let _ = fs::remove_file(path);
    let copied = fs::copy(ITSELF, path).and_then(|_| fs::set_permissions(path, Permissions::from_mode(MODE)));
    copied.map(|()| 0).map_err(|error| io::Error::new(error.kind(), format!("{path}: {error}")))
}
