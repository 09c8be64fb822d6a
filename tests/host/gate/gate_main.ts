/** Gates the link of a server on this machine's kernel. The caller provides new network and mount namespaces. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { serverLinks } from "../../../mod/base/server/boot.ts";
import { after, NEVER } from "../../../mod/base/time.ts";
import { readServer } from "../../../mod/ha/agents/server/server.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { addFilter } from "../../../mod/host/linux/gate/attachment.ts";
import { KernelGate } from "../../../mod/host/linux/gate/kernel_gate.ts";
import { abolishGates, LinuxGatePort } from "../../../mod/host/linux/gate/port.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import { connectServer, findLink } from "../../../mod/host/linux/server/run/network.ts";
import { renderGateGuard } from "../../../mod/proxmox/storage/gate_guard.ts";
import { must, ran, until } from "../../../scripts/lab/shell.ts";
import { hasBecomeSleep } from "../../support/processes.ts";

const RUN = "/run/test";
const SERVER = resourceId("server:office");
const LINKS = { names: new RegExp(`^${serverLinks("office").downlink}$`) };
const HOUR_MS = 3_600_000;
const PVE_MODULES = `${import.meta.dirname}/../../proxmox/stand_ins/perl`;

const LAN = `mount -t tmpfs tmpfs /run; mount -t sysfs sysfs /sys; mkdir ${RUN}; ip netns add lan
ip link add lan0 type bridge; ip link add card type veth peer name port netns lan
ip link set card master lan0 up; ip link set lan0 up; ip address add 192.0.2.1/24 dev lan0
ip -n lan link set port up; ip -n lan address add 192.0.2.200/24 dev port
ip -n lan address add 198.51.100.200/24 dev port`;
const INSIDE = `ip link set eth0 up; ip address add 192.0.2.10/24 dev eth0
ip link add inner link eth0 up type macvlan; ip address add 198.51.100.10/24 dev inner`;
/** Sends a datagram to the LAN, to the host, and to the LAN through the macvlan. */
const SEND = "for to in 192.0.2.200 192.0.2.1 198.51.100.200; do echo > /dev/udp/$to/9; done";

function shell(script: string): Promise<string> {
  return must("sh", "-ec", script);
}

/** Returns how many frames have left the server for the LAN, and how many datagrams for its host. */
async function countPassed(init: number): Promise<readonly number[]> {
  const read = async () => [
    Number(await shell(`cat /sys/class/net/${serverLinks("office").uplink}/statistics/tx_packets`)),
    Number(await shell("awk '/^Udp: [0-9]/ { print $3 }' /proc/net/snmp")),
  ];
  const before = await read();
  await must("nsenter", "--net", `--target=${init}`, "bash", "-c", SEND);
  return (await read()).map((count, at) => count - (before[at] ?? 0));
}

async function tryServer(init: number): Promise<void> {
  const expect = async (state: "open" | "closed") => {
    if (state === "closed") return assert.deepEqual(await countPassed(init), [0, 0]);
    await until(
      "packets pass",
      30,
      async () => (await countPassed(init)).every((count) => count > 0),
    );
  };
  const action = readServer("office", new Map([["address", "192.0.2.10"]]));
  const first = new LinuxGatePort(RUN).create(SERVER, LINKS, boottime());
  assert.ok(typeof action !== "string" && typeof first !== "string", `${first}`);

  await connectServer({ ...action, parent: "lan0", gate: { ...first, isRequired: true } }, init);
  await must("nsenter", "--net", `--target=${init}`, "sh", "-ec", INSIDE);
  await expect("closed");
  assert.equal(
    await shell("ip netns exec lan ip neighbour show 192.0.2.10"),
    "",
    "not even ARP has passed",
  );
  assert.equal(first.cover(LINKS), "complete");
  first.deadline = after(boottime(), HOUR_MS);
  await expect("open");

  const next = new LinuxGatePort(RUN);
  const inherited = next.inherit().get(SERVER) ?? assert.fail("the next daemon finds the gate");
  assert.equal(inherited.deadline, first.deadline);
  inherited.deadline = after(boottime(), 200);
  await until("it closes by itself", 30, () => next.isClosed(SERVER));
  await expect("closed");

  abolishGates(RUN, "open");
  await expect("closed");
  abolishGates(RUN, "all");
  assert.deepEqual([first.deadline, next.inherit().size], [NEVER, 0]);
  await expect("open");

  // This is how a kernel before 6.6 gets a gate, which stays after its creator has let go.
  const filter = KernelGate.create();
  assert.ok(typeof filter !== "string");
  const add = () => addFilter(filter.descriptor, findLink(serverLinks("office").downlink).index);
  assert.deepEqual([add(), add()], [0, 17]);
  filter.deadline = NEVER;
  await expect("open");
  filter.deadline = boottime();
  filter.close();
  await expect("closed");
}

/** Connects a link as Proxmox VE does. `pct` and pvedaemon run in taint mode. */
function plug(link: string) {
  const program = `use strict; use POSIX (); use PVE::Tools;
    ${renderGateGuard(runPaths(RUN).gates)}
    PVE::Network::tap_plug('${link}', 'lan0')`;
  return ran(["perl", "-T", "-I", PVE_MODULES, "-e", program]);
}

async function tryPlugin(): Promise<void> {
  const links = { names: /^tap100i\d+$/, areForeign: true } as const;
  const gate = new LinuxGatePort(RUN).create(resourceId("vm:100"), links, NEVER);
  assert.ok(typeof gate !== "string", `${gate}`);
  await shell(
    "for name in tap100i0 tap100i1 tap100i2 tap101i0; do ip tuntap add $name mode tap; done",
  );

  for (const link of ["tap100i0", "tap100i0", "tap101i0"]) assert.equal((await plug(link)).code, 0);
  await shell("ip link set tap100i1 name unused");
  assert.equal(gate.cover(links), "complete");
  await shell("ip link set unused name tap100i1 master lan0");
  await until("a link without the gate is noticed", 30, () => gate.cover(links) === "mended");

  await shell("ip tuntap add ovs-netdev mode tap");
  await until("a switch in userspace is noticed", 30, () => typeof gate.cover(links) !== "string");
  await shell("ip link delete ovs-netdev");

  Deno.writeTextFileSync(`${runPaths(RUN).gates}/vm:100`, "2147483647 1\n");
  assert.match((await plug("tap100i2")).err, /Cannot connect tap100i2/);
  assert.equal(findLink("tap100i2").master, undefined);
}

/** A container has no link during its reboot, so its gate goes with a daemon that crashes then. */
async function tryLostGate(): Promise<void> {
  Deno.writeTextFileSync(`${runPaths(RUN).gates}/ct:102`, "2147483647 2147483647\n");
  const next = new LinuxGatePort(RUN);
  assert.ok(!next.inherit().has(resourceId("ct:102")));
  await shell("ip link add veth102i0 type veth");
  assert.match((await plug("veth102i0")).err, /Cannot connect veth102i0/);

  const kept = next.create(resourceId("ct:103"), { names: /^$/ }, NEVER);
  next.forgetLost();
  assert.equal((await plug("veth102i0")).code, 0);
  assert.ok(typeof kept !== "string" && new LinuxGatePort(RUN).inherit().has(resourceId("ct:103")));
}

await shell(LAN);
const init = new Deno.Command("unshare", {
  args: ["--net", "setpriv", "--pdeathsig=KILL", "sleep", "600"],
}).spawn();
try {
  await until("the server has its namespace", 30, () => hasBecomeSleep(init.pid));
  await tryServer(init.pid);
  await tryPlugin();
  await tryLostGate();
} finally {
  init.kill("SIGKILL");
}
