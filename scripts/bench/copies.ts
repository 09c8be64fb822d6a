/**
 * Replicated disks, on lab hosts with DRBD: durable writes, compared with a plain DRBD disk that
 * has the same options, what happens to writes when the other node dies, and how fast its copy is
 * brought up to date.
 *
 * @module
 */
import { until } from "../lab/shell.ts";
import type { LabNode } from "../../tests/lab/lab_node.ts";
import { BEGIN_SECONDS } from "../../tests/lab/forming.ts";
import { LATE_SECONDS, Trio } from "../../tests/lab/trio.ts";
import { milliseconds, percentile, row } from "./machine_limits.ts";

const WRITER = new URL("../lab/sync_writes.pl", import.meta.url).pathname;
/** Both kinds of disks are measured in turn, so that other load affects both. */
const ROUNDS = 12;
const WRITES = 60;
const DISK_MIB = 64;
/** How far behind the other copy is when its node returns, in MiB. */
const MISSED_MIB = 32;
const PLAIN = "/dev/drbd1";
const PLAIN_PORT = 7788;
/** How often the other node dies, and comes back. */
const DEATHS = 3;
/** Interval and number of the writes during which the other node loses power. */
const FREEZE = { pauseMs: 10, writes: 1500, beforeMs: 3000 };

interface Write {
  readonly at: number;
  readonly ms: number;
}

/** Needs lab hosts and drbd-utils. */
export async function benchCopies(): Promise<void> {
  const trio = await Trio.make();
  try {
    await measure(trio);
  } finally {
    await trio.close();
  }
}

/** Measures on two nodes that run already. */
export async function measure(trio: Pick<Trio, "lab" | "nodes">): Promise<void> {
  const [a, b] = trio.nodes;
  await Deno.copyFile(WRITER, `${trio.lab.share}/sync_writes.pl`);
  await Promise.all(
    trio.nodes.map(({ host }) => host.must(`${LOOPS}; sed -i '1a ${LOOPS}' /disk/boot.sh`)),
  );
  const pentad = (await trio.lab.pentad()).join(" ");
  const device = (await a.host.must(
    `${pentad} --wait 300 disk add bench --from /dev/loop3 --no-resource`,
  )).trim();
  await untilCurrent(a, 2);
  // Verify the disk now, so that the nightly verification does not start during the measurement.
  await a.host.must(`drbdadm primary bench && ${pentad} --wait 300 disk verify bench`);
  await makePlain(trio);
  const [local, plain, own] = [[], [], []] as [Write[], Write[], Write[]];
  for (let round = 0; round < ROUNDS; round++) {
    local.push(...await writes(a, "/dev/loop2"));
    plain.push(...await writes(a, PLAIN));
    own.push(...await writes(a, device));
  }
  const times = (list: readonly Write[]) => list.map(({ ms }) => ms);
  const limit = { ms: percentile(times(plain), 0.5), name: "DRBD's alone" };
  row("limit: 4 KiB and fsync, the host's own disk", milliseconds(times(local)));
  row("limit: the same with DRBD alone", milliseconds(times(plain)));
  row("4 KiB and fsync on a replicated disk", milliseconds(times(own), limit));
  const [freezes, speeds, alone] = [[], [], []] as [Freeze[], number[], Write[]];
  for (let round = 0; round < DEATHS; round++) {
    freezes.push(await freeze(a, b, device));
    alone.push(...await writes(a, device, WRITES));
    speeds.push(await resync(a, b, device));
  }
  row("the same while the other node is off", milliseconds(times(alone), limit));
  const median = (pick: (each: Freeze) => number) =>
    `${percentile(freezes.map(pick), 0.5).toFixed(0)} ms`;
  row(
    "writes stand still when the other node dies",
    `${median(({ total }) => total)}: ${median(({ missed }) => missed)} until DRBD misses it, ` +
      `${median(({ answered }) => answered)} until a majority has recorded that its copy is old`,
  );
  row(
    `bringing an old copy up to date (${MISSED_MIB} MiB)`,
    `${percentile(speeds, 0.5).toFixed(1)} MiB/s`,
  );
}

/** Sets up files as block devices, now and at each boot. */
const LOOPS = "modprobe loop; " + [1, 2, 3].map((at) => {
  const file = `/disk/bench${at}.img`;
  return `truncate -s ${DISK_MIB}M ${file}; losetup /dev/loop${at} ${file}`;
}).join("; ");

/** Creates a plain DRBD disk with the options that pentad uses for its own disks. */
async function makePlain({ nodes, lab }: Pick<Trio, "lab" | "nodes">): Promise<void> {
  const hosts = nodes.map((_, at) =>
    `floating ipv4 10.77.1.${
      at + 1
    }:${PLAIN_PORT} { device ${PLAIN}; disk /dev/loop1; meta-disk internal; }`
  );
  const text = `resource plain { net { protocol C; ping-int 2; } ${hosts.join(" ")} }\n`;
  Deno.writeTextFileSync(`${lab.share}/plain.res`, text);
  const make =
    "cp /lab/plain.res /etc/drbd.d/ && drbdadm create-md --force plain && drbdadm up plain";
  await Promise.all(nodes.map(({ host }) => host.must(make)));
  const [{ host }] = nodes;
  await host.must("drbdadm primary --force plain");
  await until(
    "both copies of the plain disk are equal",
    LATE_SECONDS,
    async () => /^ *1: .* ds:UpToDate\/UpToDate /m.test(await host.must("cat /proc/drbd")),
  );
}

async function writes({ host }: LabNode, device: string, count = WRITES): Promise<Write[]> {
  return read(await host.must(`perl /lab/sync_writes.pl ${device} ${count} 0`));
}

function read(text: string): Write[] {
  return text.trim().split("\n").map((line) => {
    const [at = NaN, ms = NaN] = line.split(" ").map(Number);
    return { at, ms };
  });
}

async function untilCurrent(node: LabNode, copies: number): Promise<void> {
  await until(`${copies} current copies`, BEGIN_SECONDS + LATE_SECONDS, async () => {
    const answer = await node.api("GET", "/v1/config/ha/disks/bench").catch(() => null);
    const { current = [] } = answer?.ok ? await answer.json() : {};
    return current.length === copies;
  });
}

/** How long the writes were blocked because the other node died, in milliseconds. */
interface Freeze {
  readonly total: number;
  /** Time until DRBD gives up on the other node, and until pentad has answered DRBD's request. */
  readonly missed: number;
  readonly answered: number;
}

/** Cuts the power of the other node during writes. */
async function freeze(node: LabNode, other: LabNode, device: string): Promise<Freeze> {
  const writer = node.host.must(
    `perl /lab/sync_writes.pl ${device} ${FREEZE.writes} ${FREEZE.pauseMs}`,
  );
  await new Promise((done) => setTimeout(done, FREEZE.beforeMs));
  await other.host.cut();
  const total = Math.max(...read(await writer).map(({ ms }) => ms));
  const log = await kernelLog(node, device);
  const [frozen, answered, resumed] = [
    lastOf(log, /susp\( 0 -> 1 \)/),
    lastOf(log, /fence-peer .*exit code 4 /),
    lastOf(log, /susp\( 1 -> 0 \)/),
  ];
  return { total, missed: total - (resumed - frozen), answered: answered - frozen };
}

/** Boots the other node, and returns how fast its copy catches up, in MiB/s. */
async function resync(node: LabNode, other: LabNode, device: string): Promise<number> {
  await node.host.must(`dd if=/dev/urandom of=${device} bs=1M count=${MISSED_MIB} oflag=direct`);
  await other.boot();
  await untilCurrent(node, 2);
  const log = await kernelLog(node, device);
  const began = /Began resync as SyncSource \(will sync (\d+) KB/;
  const kib = Number(began.exec(log.findLast((line) => began.test(line)) ?? "")?.[1]);
  return kib / 1024 / ((lastOf(log, /Resync done/) - lastOf(log, began)) / 1000);
}

/** The newest kernel messages about the disk. */
async function kernelLog({ host }: LabNode, device: string): Promise<readonly string[]> {
  const name = device.slice("/dev/".length);
  return (await host.must(`dmesg | grep -E 'drbd bench|${name}:' | tail -n 60`)).split("\n");
}

/** When the kernel logged the last matching message, in milliseconds since boot. */
function lastOf(log: readonly string[], message: RegExp): number {
  const line = log.findLast((each) => message.test(each)) ?? "";
  return 1000 * Number(/^\[ *([\d.]+)\]/.exec(line)?.[1] ?? NaN);
}
