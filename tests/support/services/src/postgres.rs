//! `PostgreSQL`, and pgbouncer in transaction pooling mode.

use std::{
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::Path,
    process::Command,
};

use tempfile::TempDir;

use crate::{ServiceError, port::free_port, programs, server::Server};

/// Builds a command that drops to the `postgres` user, because neither server runs as root.
fn unprivileged_command(program: &Path) -> Command {
    if rustix::process::geteuid().is_root() {
        let mut command = Command::new("setpriv");
        command.args(["--reuid=postgres", "--regid=postgres", "--clear-groups", "--"]).arg(program);
        command
    } else {
        Command::new(program)
    }
}

/// Creates a temporary directory that the server's user owns.
fn directory() -> Result<TempDir, ServiceError> {
    let directory = TempDir::new()?;
    if rustix::process::geteuid().is_root() {
        std::fs::set_permissions(directory.path(), std::fs::Permissions::from_mode(0o755))?;
        run(Command::new("chown").arg("postgres").arg(directory.path()))?;
    }
    Ok(directory)
}

fn run(command: &mut Command) -> Result<(), ServiceError> {
    let output = command.output()?;
    match output.status.success() {
        true => Ok(()),
        false => Err(ServiceError::Tool(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)))),
    }
}

/// A server with the database `postgres`, which trusts all loopback connections.
pub struct Postgres(Server);

impl Postgres {
    /// Starts a server.
    ///
    /// # Errors
    /// Fails if `PostgreSQL` is not installed or does not start.
    pub fn start() -> Result<Self, ServiceError> {
        let programs = programs::postgres_binaries()?;
        let (folder, port) = (directory()?, free_port()?);
        let data = folder.path().join("data");
        run(unprivileged_command(&programs.join("initdb"))
            .args(["--username=postgres", "--auth=trust", "--no-sync", "--pgdata"])
            .arg(&data))?;
        let mut server = unprivileged_command(&programs.join("postgres"));
        server
            .arg("-D")
            .arg(&data)
            .args(["-p", &port.to_string(), "-h", "127.0.0.1", "-F", "-k"])
            .arg(folder.path());
        let mut database = Self(Server::start(folder, port, &mut server)?);
        // The port opens before the server accepts sessions.
        let url = database.url();
        database.0.wait_until("PostgreSQL", || query(&url, "SELECT 1").is_ok())?;
        Ok(database)
    }

    /// Returns the connection URL.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres", self.0.port)
    }

    /// Turns TLS on with a certificate and its key, both in PEM format.
    ///
    /// # Errors
    /// Fails if the files cannot be written or the server does not reload its configuration.
    pub fn enable_tls(&mut self, certificate: &str, key: &str) -> Result<(), ServiceError> {
        let data = self.0.directory().join("data");
        let owner = data.metadata()?.uid();
        for (name, pem) in [("server.crt", certificate), ("server.key", key)] {
            let path = data.join(name);
            std::fs::write(&path, pem)?;
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600))?;
            std::os::unix::fs::chown(&path, Some(owner), None)?;
        }
        self.execute("ALTER SYSTEM SET ssl = on")?;
        self.execute("SELECT pg_reload_conf()")?;
        let url = self.url();
        self.0.wait_until("PostgreSQL with TLS", || query(&url, "SHOW ssl").is_ok_and(|value| value == "on"))
    }

    /// Runs statements as the database's owner.
    ///
    /// # Errors
    /// Fails if a statement fails.
    pub fn execute(&self, statements: &str) -> Result<(), ServiceError> {
        let port = self.0.port.to_string();
        let psql = programs::postgres_binaries()?.join("psql");
        run(Command::new(psql)
            .args(["-X", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-U", "postgres", "-p", &port])
            .args(["-c", statements]))
    }

    /// Dumps a table and its rows as SQL that every `PostgreSQL` version accepts.
    ///
    /// # Errors
    /// Fails if the table does not exist.
    pub fn dump(&self, table: &str) -> Result<String, ServiceError> {
        let mut dump = Command::new(programs::postgres_binaries()?.join("pg_dump"));
        dump.args(["--inserts", "--no-owner", "--no-privileges", "--table", table]).arg(self.url());
        let output = dump.output()?;
        if !output.status.success() {
            return Err(ServiceError::Tool(format!("{dump:?}: {}", String::from_utf8_lossy(&output.stderr))));
        }
        // Settings and psql meta-commands differ between versions.
        let is_kept = |line: &&str| {
            !["--", "\\", "SET ", "SELECT pg_catalog."].iter().any(|start| line.starts_with(start))
        };
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        Ok(text.lines().filter(is_kept).fold(String::new(), |text, line| text + line + "\n"))
    }

    /// Runs the statements in a file, such as the output of [`Self::dump`].
    ///
    /// # Errors
    /// Fails if a statement fails.
    pub fn execute_file(&self, path: &Path) -> Result<(), ServiceError> {
        let psql = programs::postgres_binaries()?.join("psql");
        run(Command::new(psql).args(["-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", &self.url(), "-f"]).arg(path))
    }

    /// Suspends or resumes the pooler process.
    pub fn freeze(&self, frozen: bool) {
        self.0.freeze(frozen);
    }
}

/// Runs a statement and returns its result, one row per line.
///
/// # Errors
/// Fails if the statement fails.
pub fn query(url: &str, statement: &str) -> Result<String, ServiceError> {
    let psql = programs::postgres_binaries()?.join("psql");
    let output = Command::new(psql).args(["-XAt", "-c", statement, url]).output()?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned()),
        false => Err(ServiceError::Tool(format!("{statement}: {}", String::from_utf8_lossy(&output.stderr)))),
    }
}

/// A pgbouncer in front of a database.
pub struct Pooler(Server);

impl Pooler {
    /// Starts a pooler with three server connections.
    ///
    /// # Errors
    /// Fails if pgbouncer is not installed or does not start.
    pub fn start(database: &Postgres) -> Result<Self, ServiceError> {
        let (folder, port) = (directory()?, free_port()?);
        let settings = folder.path().join("pgbouncer.ini");
        let text = format!(
            "[databases]\npostgres = host=127.0.0.1 port={} user=postgres\n[pgbouncer]\nlisten_addr = 127.0.0.1\n\
             listen_port = {port}\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\n\
             default_pool_size = 3\n",
            database.0.port
        );
        std::fs::write(&settings, text)?;
        let mut server = unprivileged_command(Path::new("pgbouncer"));
        server.arg(&settings);
        Ok(Self(Server::start(folder, port, &mut server)?))
    }

    /// Returns the connection URL.
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}/postgres", self.0.port)
    }

    /// Suspends or resumes the pooler process.
    pub fn freeze(&self, frozen: bool) {
        self.0.freeze(frozen);
    }
}
