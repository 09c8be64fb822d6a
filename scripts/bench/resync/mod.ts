/**
 * A resynchronization under pentad, beside DRBD with fixed options, on the same two lab hosts: its
 * rate, what it leaves of a service's synchronous writes, and how many heartbeats it costs. The disks
 * are no limit here; the processors are, and then a switch that drops what it cannot carry.
 *
 * @module
 */
import { parseDevices } from "../../../mod/storage/mod.ts";
import { addZeroDisk, makeZeroDevice } from "../../../tests/lab/drbd/large_disks.ts";
import { Trio } from "../../../tests/lab/trio.ts";
import { must } from "../../lab/shell.ts";
import { row } from "../machine_limits.ts";
import { compareRates } from "../places/turns.ts";

const WRITER = new URL("../../lab/sync_writes.pl", import.meta.url).pathname;
const DISK_GIB = 200;
const PLAIN_MINOR = 1;
/** pentad needs some seconds to find the rate. */
const SECONDS = { paced: 12, fixed: 3, measured: 10 } as const;
const TURNS = 5;
const SHAPING = ["tbf", "rate", "1gbit", "burst", "256k", "limit", "1m"];

/** DRBD's options for the disk, and its `max-buffers`. */
const BY_HAND = {
  "version 0.3.0": ["--c-max-rate=200M --c-min-rate=100M --c-fill-target=1M", 2048],
  "by hand, controller": ["--c-max-rate=4G --c-min-rate=0 --c-fill-target=24M", 36_864],
  "by hand, fixed rate": ["--c-plan-ahead=0 --c-min-rate=0 --resync-rate=4G", 36_864],
} as const;

type HandTuning = typeof BY_HAND[keyof typeof BY_HAND];

/** What happens in a second. */
interface Rates {
  readonly mib: number;
  readonly writes: number;
}

export async function benchResync(): Promise<void> {
  const trio = await Trio.make();
  try {
    const minor = await prepareDisks(trio);
    await compareTunings(trio, minor, "open link");
    const { prefix } = trio.lab.network;
    await must(...prefix, "tc", "qdisc", "replace", "dev", "h2.1", "root", ...SHAPING);
    await compareTunings(trio, minor, "1 Gbit/s");
  } finally {
    await trio.close();
  }
}

/** Leaves two paused resynchronizations, and returns the minor number of pentad's. */
async function prepareDisks(trio: Trio): Promise<number> {
  const [{ host }] = trio.nodes;
  await Deno.copyFile(WRITER, `${trio.lab.share}/sync_writes.pl`);
  const minor = await addZeroDisk(trio, "bench", DISK_GIB);
  await host.must("drbdadm pause-sync bench && drbdadm primary bench");

  const place = await makeZeroDevice(trio, "plain", DISK_GIB);
  const text = `resource plain { device minor ${PLAIN_MINOR}; disk ${place}; meta-disk internal;
    floating 10.77.1.1:7788; floating 10.77.1.2:7788; }`;
  const script = `echo '${text}' > /etc/drbd.d/plain.res && drbdadm create-md --force plain &&
    drbdadm up plain && drbdadm wait-connect plain`;
  await Promise.all(trio.nodes.map((node) => node.host.must(script)));
  await host.must("drbdadm pause-sync plain && drbdadm primary --force plain");
  return minor;
}

async function compareTunings(trio: Trio, minor: number, link: string): Promise<void> {
  const { writes } = await measureRates(trio, minor, true);
  row(`${link}, limit: 4 KiB and fsync`, `${writes.toFixed(0)}/s`);

  const rates = new Map<HandTuning, number>();
  for (const [name, tuning] of Object.entries(BY_HAND)) {
    await tuneByHand(trio, tuning);
    rates.set(tuning, await reportResync(trio, PLAIN_MINOR, { title: `${link}, ${name}`, writes }));
  }
  await reportResync(trio, minor, { title: `${link}, pentad`, writes });

  const [best] = rates.entries().reduce((first, second) => second[1] > first[1] ? second : first);
  await tuneByHand(trio, best);
  const ratio = await compareRates(
    () => measureIdleRate(trio, minor),
    () => measureIdleRate(trio, PLAIN_MINOR),
    TURNS,
  );
  row(`${link}, idle disk`, `${ratio} of the best by hand`);
}

async function tuneByHand({ nodes }: Trio, [options, buffers]: HandTuning): Promise<void> {
  for (const { host } of nodes) {
    await host.must(`drbdsetup disk-options ${PLAIN_MINOR} --set-defaults ${options} &&
      drbdadm -- --max-buffers=${buffers} net-options plain`);
  }
}

async function resumeResync({ nodes: [{ host }] }: Trio, minor: number): Promise<AsyncDisposable> {
  await host.must(`drbdsetup resume-sync ${minor}`);
  return {
    [Symbol.asyncDispose]: async () => void await host.must(`drbdsetup pause-sync ${minor}`),
  };
}

async function measureIdleRate(trio: Trio, minor: number): Promise<number> {
  await using _resync = await resumeResync(trio, minor);
  return (await measureRates(trio, minor, false)).mib;
}

/** Lets a resynchronization run, first idle and then under writes. Returns its idle rate. */
async function reportResync(
  trio: Trio,
  minor: number,
  { title, writes }: { readonly title: string; readonly writes: number },
): Promise<number> {
  const lostBefore = await countLostBeats(trio);
  await using _resync = await resumeResync(trio, minor);
  const idle = await measureRates(trio, minor, false);
  const busy = await measureRates(trio, minor, true);

  row(
    title,
    `idle ${idle.mib.toFixed(0)} MiB/s   in use ${busy.mib.toFixed(0)} MiB/s   ` +
      `writes ${(busy.writes / writes).toFixed(2)} ×   ` +
      `${await countLostBeats(trio) - lostBefore} heartbeats lost`,
  );
  return idle.mib;
}

async function measureRates({ nodes }: Trio, minor: number, isBusy: boolean): Promise<Rates> {
  const load = isBusy ? `perl /lab/sync_writes.pl /dev/drbd${minor} 1e9 0` : "sleep infinity";
  const warmUp = minor === PLAIN_MINOR ? SECONDS.fixed : SECONDS.paced;
  const output = await nodes[0].host.must(`: > /tmp/writes; ${load} >> /tmp/writes &
    for seconds in ${warmUp} ${SECONDS.measured}; do
      sleep $seconds; echo "@$(wc -l < /tmp/writes)"; cat /proc/uptime /proc/drbd
    done; kill $!`);

  const [, first = "", last = ""] = output.split("@");
  const change = (read: (sample: string) => number) => read(last) - read(first);
  const seconds = change((sample) => parseFloat(sample.split("\n")[1] ?? ""));
  const bytes = -change((sample) => parseDevices(sample).get(minor)?.job?.leftBytes ?? NaN);
  return { mib: bytes / 1024 ** 2 / seconds, writes: change(parseFloat) / seconds };
}

async function countLostBeats({ nodes }: Trio): Promise<number> {
  const answers = await Promise.all(nodes.map((node) => node.ask("GET", "/v1/heartbeat")));
  return answers.reduce((sum, { view }) => sum + view.peers[0].links[0].lost, 0);
}
