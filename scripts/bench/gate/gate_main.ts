/**
 * Sends small datagrams from two servers to their LAN in turns, one of them through a gate, and prints
 * the medians. The caller provides new network and mount namespaces.
 *
 * @module
 */
import { resourceId } from "../../../mod/base/id.ts";
import { deriveMac } from "../../../mod/base/server/boot.ts";
import { after } from "../../../mod/base/time.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { LinuxGatePort } from "../../../mod/host/linux/gate/port.ts";
import { connectServer } from "../../../mod/host/linux/server/run/network.ts";
import { must, until } from "../../lab/shell.ts";
import { percentile } from "../machine_limits.ts";

const TURNS = 400;
const PACKETS = 1000;
const HOUR_MS = 3_600_000;

const LAN = `mount -t tmpfs tmpfs /run; mount -t sysfs sysfs /sys; ip netns add lan
ip link add lan0 up type veth peer name port netns lan
ip -n lan address add 192.0.2.200/24 dev port; ip -n lan link set port up`;

/** Opens a socket in each namespace, and prints the nanoseconds of each turn. Nobody reads the datagrams. */
const SEND = `import os, socket, sys, time, ctypes
def open_in(path):
    assert ctypes.CDLL(None).setns(os.open(path, os.O_RDONLY), 0) == 0
    return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
sink, *senders = map(open_in, sys.argv[1:])
sink.bind(("192.0.2.200", 9))
for sender in senders: sender.connect(("192.0.2.200", 9))
def measure(sender):
    send, data, begin = sender.send, bytes(64), time.perf_counter_ns()
    for _ in range(${PACKETS}): send(data)
    return (time.perf_counter_ns() - begin) / ${PACKETS}
for _ in range(${TURNS}): print(*map(measure, senders))`;

async function connect(
  name: string,
  address: string,
  hasGate: boolean,
): Promise<Deno.ChildProcess> {
  const args = ["--net", "setpriv", "--pdeathsig=KILL", "sleep", "600"];
  const init = new Deno.Command("unshare", { args }).spawn();
  const hasNamespace = () => Deno.readTextFileSync(`/proc/${init.pid}/comm`) === "sleep\n";
  await until("the server has its namespace", 30, hasNamespace);

  const deadline = after(boottime(), HOUR_MS);
  const made = new LinuxGatePort("/run").create(
    resourceId(`server:${name}`),
    { names: /^$/ },
    deadline,
  );
  if (typeof made === "string") throw new Error(made);
  const gate = hasGate ? { program: made.program, isRequired: true } : undefined;
  const server = { name, address, root: "", mac: deriveMac(name, address), innerInterface: "eth0" };
  await connectServer({ ...server, parent: "lan0", gate }, init.pid);

  const configure = `ip link set eth0 up; ip address add ${address}/24 dev eth0`;
  await must("nsenter", "--net", `--target=${init.pid}`, "sh", "-ec", configure);
  return init;
}

await must("sh", "-ec", LAN);
const servers = [
  await connect("plain", "192.0.2.10", false),
  await connect("gated", "192.0.2.11", true),
];
const namespaces = servers.map(({ pid }) => `/proc/${pid}/ns/net`);
const printed = await must("python3", "-c", SEND, "/run/netns/lan", ...namespaces);
for (const server of servers) server.kill("SIGKILL");

const turns = printed.split("\n").map((line) => line.split(" ").map(Number));
const sendNs = percentile(turns.map(([plain = NaN]) => plain), 0.5);
const addedNs = percentile(turns.map(([plain = NaN, gated = NaN]) => gated - plain), 0.5);
const ratio = (addedNs / sendNs).toFixed(3);
console.log(`${addedNs.toFixed(0)} ns   ${ratio} × the ${sendNs.toFixed(0)} ns of sending it`);
