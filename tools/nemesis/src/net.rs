//! The test network: one Linux network namespace per node on a shared bridge, partitioned with
//! nftables.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

/// The nftables rules of a node, which drop all packets from the addresses in the set `cut`.
const NFT_TABLE: &str = "table inet faults {
  set cut { type ipv4_addr; }
  chain in { type filter hook input priority 0; ip saddr @cut drop; }
}
";

/// The identifying number of the throwaway network that is created to test whether network
/// namespaces work.
const PROBE_NETWORK: u32 = 25;

/// A symmetric network partition, given by the pairs of nodes that cannot communicate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NodeConnectivity {
    n: u16,
    cut: Vec<(u16, u16)>,
}

impl NodeConnectivity {
    /// Returns full connectivity between `n` nodes.
    pub(crate) fn full(n: u16) -> Self {
        Self { n, cut: Vec::new() }
    }

    /// Connects exactly the pairs for which `reaches` holds in either order.
    pub(crate) fn only(n: u16, reaches: impl Fn(u16, u16) -> bool) -> Self {
        let pairs = (0..n).flat_map(|a| (a + 1..n).map(move |b| (a, b)));
        Self { n, cut: pairs.filter(|(a, b)| !reaches(*a, *b) && !reaches(*b, *a)).collect() }
    }

    /// Returns whether `a` and `b` can communicate.
    pub(crate) fn has(&self, a: u16, b: u16) -> bool {
        a == b || !self.cut.contains(&(a.min(b), a.max(b)))
    }

    /// Returns the nodes that `node` cannot reach.
    fn cut_from(&self, node: u16) -> impl Iterator<Item = u16> {
        (0..self.n).filter(move |other| !self.has(node, *other))
    }
}

/// The network namespaces of a cluster, removed when this is dropped.
#[derive(Debug)]
pub(crate) struct TestNetwork {
    prefix: String,
    subnet: String,
    n: u16,
    /// True if the nodes use loopback addresses, which cannot be partitioned.
    loopback: bool,
}

/// Returns the reason why network namespaces cannot be created, if any.
pub(crate) fn unavailable_reason() -> Option<String> {
    if !rustix::process::geteuid().is_root() {
        return Some("network namespaces need root".into());
    }
    let absent = |name: &&str| Command::new(name).arg("-V").output().is_err();
    let absent: Vec<&str> = ["ip", "nft"].into_iter().filter(absent).collect();
    if !absent.is_empty() {
        let names = absent.join(" and ");
        return Some(format!("{names} not found: install the packages iproute2 and nftables"));
    }
    let made = TestNetwork::make(1, PROBE_NETWORK);
    made.err().map(|why| format!("no network namespaces can be made here: {why}"))
}

/// Runs a command to completion with `input` on its standard input.
pub(crate) fn run(command: &mut Command, input: &str) -> Result<(), String> {
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let shown = format!("{command:?}");
    let failed = |error: std::io::Error| format!("{shown}: {error}");
    let mut child = command.spawn().map_err(failed)?;
    if let Some(mut to) = child.stdin.take() {
        to.write_all(input.as_bytes()).map_err(failed)?;
    }
    let output = child.wait_with_output().map_err(failed)?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    if output.status.success() { Ok(()) } else { Err(format!("{shown}: {}", stderr.trim())) }
}

fn ip(args: &[&str]) -> Result<(), String> {
    run(Command::new("ip").args(args), "")
}

impl TestNetwork {
    /// Creates the namespaces of `n` nodes. `number` distinguishes the networks of one process.
    pub(crate) fn make(n: u16, number: u32) -> Result<Self, String> {
        let pid = std::process::id();
        let prefix = format!("qf{}{}", pid % 10_000_000, char::from(b'a' + (number % 26) as u8));
        let at = pid.wrapping_mul(31).wrapping_add(number);
        let subnet = format!("10.{}.{}", 201 + at % 50, at / 50 % 250);
        let net = Self { prefix, subnet, n, loopback: false };
        let bridge = net.bridge();
        ip(&["link", "add", &bridge, "type", "bridge"])?;
        ip(&["addr", "add", &format!("{}.1/24", net.subnet), "dev", &bridge])?;
        ip(&["link", "set", &bridge, "up"])?;
        for node in 0..n {
            net.add(node, &bridge)?;
        }
        Ok(net)
    }

    /// Gives each node a loopback address of its own instead of a namespace, which needs no root.
    pub(crate) fn loopback(n: u16) -> Self {
        let pid = std::process::id();
        let subnet = format!("127.{}.{}", 1 + pid / 256 % 254, pid % 256);
        Self { prefix: String::new(), subnet, n, loopback: true }
    }

    fn add(&self, node: u16, bridge: &str) -> Result<(), String> {
        let (namespace, outer) = (self.namespace(node), format!("{}v{node}", self.prefix));
        ip(&["netns", "add", &namespace])?;
        let ends = ["link", "add", &outer, "type", "veth", "peer", "name", "eth0"];
        ip(&[&ends[..], &["netns", &namespace]].concat())?;
        ip(&["link", "set", &outer, "master", bridge, "up"])?;
        let address = format!("{}/24", self.address(node));
        ip(&["-n", &namespace, "addr", "add", &address, "dev", "eth0"])?;
        ip(&["-n", &namespace, "link", "set", "lo", "up"])?;
        ip(&["-n", &namespace, "link", "set", "eth0", "up"])?;
        self.filter(node, NFT_TABLE)
    }

    fn bridge(&self) -> String {
        format!("{}br", self.prefix)
    }

    fn namespace(&self, node: u16) -> String {
        format!("{}n{node}", self.prefix)
    }

    /// Returns the IP address of a node.
    pub(crate) fn address(&self, node: u16) -> String {
        format!("{}.{}", self.subnet, 11 + node)
    }

    /// Builds a command that runs in a node's namespace. `ip` execs the program, so the process id
    /// is the program's.
    pub(crate) fn command(&self, node: u16, program: &Path) -> Command {
        if self.loopback {
            return Command::new(program);
        }
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace(node)]).arg(program);
        command
    }

    fn filter(&self, node: u16, rules: &str) -> Result<(), String> {
        run(self.command(node, Path::new("nft")).args(["-f", "-"]), rules)
    }

    /// Applies a partition. Both ends of a cut link drop incoming packets, so senders get no error.
    pub(crate) fn apply(&self, connectivity: &NodeConnectivity) -> Result<(), String> {
        if self.loopback && connectivity.cut.is_empty() {
            return Ok(());
        }
        std::thread::scope(|scope| {
            let rules = (0..self.n).map(|node| {
                let cut: Vec<String> =
                    connectivity.cut_from(node).map(|at| self.address(at)).collect();
                let mut rules = "flush set inet faults cut\n".to_string();
                if !cut.is_empty() {
                    rules += &format!("add element inet faults cut {{ {} }}\n", cut.join(", "));
                }
                scope.spawn(move || self.filter(node, &rules))
            });
            let all: Vec<_> = rules.collect();
            let stopped = |_| Err("a thread stopped".to_string());
            all.into_iter().try_for_each(|one| one.join().unwrap_or_else(stopped))
        })
    }
}

impl Drop for TestNetwork {
    fn drop(&mut self) {
        if self.loopback {
            return;
        }
        for node in 0..self.n {
            let _ = ip(&["link", "del", &format!("{}v{node}", self.prefix)]);
            let _ = ip(&["netns", "del", &self.namespace(node)]);
        }
        let _ = ip(&["link", "del", &self.bridge()]);
    }
}

#[cfg(test)]
mod tests {
    use super::NodeConnectivity;

    #[test]
    fn links_are_cut_both_ways() {
        let star = NodeConnectivity::only(5, |a, _| a == 2);
        assert!((0..5).all(|node| star.has(node, 2) && star.has(2, node)));
        assert!(!star.has(0, 1) && !star.has(1, 0) && star.has(1, 1));
        assert_eq!(star.cut_from(0).collect::<Vec<_>>(), [1, 3, 4]);
        assert_eq!(NodeConnectivity::only(3, |_, _| true), NodeConnectivity::full(3));
    }
}
