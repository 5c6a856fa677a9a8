//! Rejoins a server or agent to the restored cluster: moves a server's old data aside, points the configuration to the
//! reset server and waits for start-up.

use honey_model::Fault;
use honey_ports::etcd::EtcdStep;
use honey_resources::k3s_server::join;
use honey_workflows::phase::servers::Server;
use serde_json::Value;

use super::{RestoreRun, step::RestoreStep};

impl RestoreRun<'_> {
    /// Rejoins `server` to the cluster through `chosen`, and waits until it is ready.
    pub(super) async fn rejoin(&mut self, chosen: &Server, server: &Server) -> Result<(), Fault> {
        self.archive_identity(server).await?;
        if server.is_server() {
            let run = self.procedure.run().to_owned();
            self.run_etcd_step(server, RestoreStep::ArchiveData(&server.name), EtcdStep::ArchiveData { run })
                .await?;
        }
        let (session, context) = (self.session, self.context(server));
        let work = async {
            // The snapshot may predate honey's stored token, so the token is read from the restored server.
            let through = (&chosen.machine, &chosen.target);
            join(&session.env.own.connections, &context, &server.k3s, through).await?;
            Ok(Value::Null)
        };
        self.procedure.step(RestoreStep::Join(&server.name), work).await?;
        self.wait_until_ready(server).await
    }
}
