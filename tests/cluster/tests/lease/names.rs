//! A zone outside of both clusters: honey changes it at the lab's vendor of names, and a name server tells machines and pods
//! what that vendor has.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Ipv4Addr, TcpStream, UdpSocket},
    process::Child,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use honey_cluster_tests::{Operator, TestCluster, test_cluster::until};
use serde_json::Value;

/// The zone that the lab's vendor has.
const ZONE: &str = "myhoneydue.com";
/// Whom the kubelet has pods ask.
const CLUSTER_DNS: &str = "10.43.0.10";
/// How old the name server's records may be: the vendor takes four requests a second.
const FRESH: Duration = Duration::from_secs(1);
/// Length of a packet's header.
const HEADER: usize = 12;

pub(crate) struct Names {
    vendor: Vendor,
    questions: Arc<AtomicUsize>,
    _lab: Lab,
}

impl Names {
    /// Starts both, and puts the zone into the configuration. The clusters have no name server of their own: what pods send
    /// to that goes out by their machine's cable, as it would be forwarded.
    pub(crate) fn serve(cluster: &TestCluster) -> Self {
        let (lab, vendor) = Vendor::start(&cluster.operator);
        vendor.configure(&cluster.operator);
        let (address, _) = cluster.boxes.operator();
        let socket = UdpSocket::bind((address.as_str(), 53)).unwrap();
        let questions = Arc::new(AtomicUsize::new(0));
        let (asked, counted) = (vendor.clone(), Arc::clone(&questions));
        thread::spawn(move || answer_for_ever(&socket, &asked, &counted));
        cluster.let_pods_out();
        for machine in cluster.boxes.iter() {
            machine.write("/etc/resolv.conf", format!("nameserver {address}\n")).unwrap();
            let rule = format!("-d {CLUSTER_DNS} -p udp --dport 53 -j DNAT --to-destination {address}");
            machine.must(&format!("iptables -t nat -A PREROUTING {rule}")).unwrap();
        }
        Self { vendor, questions, _lab: lab }
    }

    /// For whoever looks at a failure.
    pub(crate) fn describe(&self) -> String {
        let mut text = format!("{} questions were answered\n", self.questions.load(Ordering::Relaxed));
        for record in self.vendor.records().unwrap_or_default() {
            text += &format!("{} {} {}\n", record["name"], record["type"], record["content"]);
        }
        text
    }
}

/// Runs until it is dropped.
struct Lab(Child);

impl Drop for Lab {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[derive(Clone)]
struct Vendor {
    /// Address and port.
    host: String,
    token: String,
    /// The id of the zone.
    zone: String,
}

impl Vendor {
    fn start(operator: &Operator) -> (Lab, Self) {
        let folder = operator.home().join("lab");
        let mut lab = Lab(operator.begin(&["lab", "up", "--directory", folder.to_str().unwrap()]));
        let read = |name: &str| fs::read_to_string(folder.join(name)).map_err(|error| error.to_string());
        until("the lab has written its last file", || {
            assert_eq!(lab.0.try_wait().unwrap(), None, "`honey lab up` has ended");
            read("honey.toml").map(drop)
        });
        let about: Value = serde_json::from_str(&read("lab.json").unwrap()).unwrap();
        let origin = about["endpoints"]["cloudflare"].as_str().unwrap();
        let host = origin.strip_prefix("http://").unwrap().to_owned();
        let token = read("secrets/cloudflare-token").unwrap().trim().to_owned();
        let vendor = Self { host, token, zone: String::new() };
        let zone = vendor.list("zones").unwrap()[0]["id"].as_str().unwrap().to_owned();
        (lab, Self { zone, ..vendor })
    }

    fn configure(&self, operator: &Operator) {
        let origin = format!("http://{}", self.host);
        let tables = format!(
            "[dns]\nplugin = \"cloudflare-dns\"\nzone = \"{ZONE}\"\nnames = [\"www\"]\nproxied = false\n\n\
             [secrets]\nnames-token = {{ file = \"names-token\" }}\n\n\
             [plugins.cloudflare-dns]\negress = [\"{origin}\"]\nsettings = {{ endpoint = \"{origin}/client/v4\" }}\n\
             secrets = {{ token = \"names-token\" }}\n\n[plugins.generic-ssh]"
        );
        operator.write("project/names-token", &self.token);
        operator.edit("[plugins.generic-ssh]", &tables);
    }

    fn records(&self) -> Option<Vec<Value>> {
        self.list(&format!("zones/{}/dns_records", self.zone))
    }

    fn list(&self, path: &str) -> Option<Vec<Value>> {
        let Self { host, token, .. } = self;
        let request = format!(
            "GET /client/v4/{path} HTTP/1.0\r\nhost: {host}\r\nauthorization: Bearer {token}\r\n\r\n"
        );
        let mut stream = TcpStream::connect(host.as_str()).ok()?;
        stream.write_all(request.as_bytes()).ok()?;
        let mut text = String::new();
        stream.read_to_string(&mut text).ok()?;
        let body: Value = serde_json::from_str(text.split_once("\r\n\r\n")?.1).ok()?;
        body["result"].as_array().cloned()
    }
}

fn answer_for_ever(socket: &UdpSocket, vendor: &Vendor, questions: &AtomicUsize) {
    let (mut records, mut read) = (Vec::new(), None::<Instant>);
    let mut packet = [0; 512];
    loop {
        let Ok((length, client)) = socket.recv_from(&mut packet) else { continue };
        if read.is_none_or(|read| read.elapsed() > FRESH) {
            records = vendor.records().unwrap_or(records);
            read = Some(Instant::now());
        }
        if let Some(answer) = answer(&packet[..length], &records) {
            questions.fetch_add(1, Ordering::Relaxed);
            // Its cable may be cut by now.
            let _ = socket.send_to(&answer, client);
        }
    }
}

/// By the records that stand for every name below another one; no other name exists. None where it is no question.
fn answer(packet: &[u8], records: &[Value]) -> Option<Vec<u8>> {
    let (mut labels, mut at) = (Vec::new(), HEADER);
    while let length @ 1.. = usize::from(*packet.get(at)?) {
        labels.push(std::str::from_utf8(packet.get(at + 1..=at + length)?).ok()?);
        at += length + 1;
    }
    // After the end of the name come its type and its class.
    let mut answer = packet.get(..at + 5)?.to_vec();
    let number = answer[at + 2];
    let name = format!("*.{}", labels.get(1..)?.join("."));
    let named: Vec<&Value> = records.iter().filter(|record| record["name"] == name.as_str()).collect();
    let found: Vec<Vec<u8>> = named.iter().filter_map(|record| data(record, number)).collect();
    let code = if named.is_empty() { 3 } else { 0 };
    let count = u8::try_from(found.len()).ok()?;
    answer[2..HEADER].copy_from_slice(&[0x81, 0x80 | code, 0, 1, 0, count, 0, 0, 0, 0]);
    for data in found {
        answer.extend([0xc0, 12, 0, number, 0, 1, 0, 0, 0, 60, 0, u8::try_from(data.len()).ok()?]);
        answer.extend(data);
    }
    Some(answer)
}

/// The value of a record as packets have it; none where it is of another type.
fn data(record: &Value, number: u8) -> Option<Vec<u8>> {
    let content = record["content"].as_str()?;
    match (record["type"].as_str()?, number) {
        ("A", 1) => Some(content.parse::<Ipv4Addr>().ok()?.octets().to_vec()),
        ("TXT", 16) => {
            let text = content.trim_matches('"');
            let mut data = vec![u8::try_from(text.len()).ok()?];
            data.extend(text.bytes());
            Some(data)
        }
        _ => None,
    }
}
