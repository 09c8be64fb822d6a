/**
 * Shared disks: compares one heartbeat cycle with a raw write to the same file or device, and
 * reservations with sg_persist, and measures how long a tie-break takes.
 *
 * @module
 */
import { timingOf } from "../../mod/base/timing.ts";
import { DirectFile } from "../../mod/host/linux/disk/direct_io.ts";
import { DiskProcessPort } from "../../mod/host/linux/disk/port.ts";
import type { Disk, DiskFailure } from "../../mod/host/ports.ts";
import { benchCopies } from "./copies.ts";
import { milliseconds, percentile, row } from "./machine_limits.ts";
import { Lab } from "../lab/lab.ts";
import { labMissing } from "../lab/missing.ts";
import { LocalCluster, type LocalNode, pause } from "../../tests/support/local_cluster.ts";
import { pentad } from "../../tests/support/pentad_command.ts";
import { slotOffset } from "../../mod/storage/layout/layout.ts";
import { WRITE_EXCLUSIVE_REGISTRANTS } from "../../mod/storage/reservation_keys.ts";

/**
 * Durations of SCSI reservation commands in milliseconds, as `lab/pr_bench_main.ts` prints them.
 */
export interface PrTimes {
  /** READ KEYS and READ RESERVATION, sent by pentad. */
  readonly in: readonly number[];
  /** REGISTER, sent by pentad. */
  readonly out: readonly number[];
  readonly sgIn: readonly number[];
  readonly sgOut: readonly number[];
}

const SAMPLES = 200;
const ROUNDS = 5;
/** Number of slots that a heartbeat cycle reads: one for each node of a pair. */
const PAIR = 2;
const BLOCK_BYTES = 4096;
const DISK_BYTES = 16 * 1024 * 1024;
const KEY = "00000000000000a1";
const LAB_BYTES = 1024 * 1024;
const CLAIM_LOOK_MS = 5;
const CLAIM_LIMIT_MS = 60_000;
const PR_MAIN = new URL("../lab/pr_bench_main.ts", import.meta.url).pathname;

/** Runs all measurements of shared disks; with `lab`, also those that need lab hosts. */
export async function benchDisks({ lab }: { readonly lab: boolean }): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-bench-", dir: "/var/tmp" });
  try {
    const file = `${folder}/lun`;
    await Deno.writeFile(file, new Uint8Array(DISK_BYTES));
    await pulse(file, "a file");
    await onLoop(file);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
  await judgement();
  await reservations(lab);
  if (lab && labMissing() === null) await benchCopies();
}

/**
 * Repeats the measurement of a heartbeat cycle on a loop device over the same file, if a loop
 * device can be created.
 */
async function onLoop(file: string): Promise<void> {
  const name = "pulse on a loop device";
  const made = await new Deno.Command("losetup", { args: ["-f", "--show", file] }).output()
    .catch(() => null);
  if (made === null || !made.success) return row(name, "skipped: no loop device can be made here");
  const device = new TextDecoder().decode(made.stdout).trim();
  try {
    await pulse(device, "a loop device");
  } finally {
    await new Deno.Command("losetup", { args: ["-d", device] }).output();
  }
}

/**
 * Measures what a node does on a shared disk at each heartbeat: it writes its slot, reads the slots
 * of both nodes, and reads the registrations. A raw write comes before each cycle, so that other
 * load on the host affects both.
 */
async function pulse(path: string, what: string): Promise<void> {
  const raw = DirectFile.open(path);
  if ("failure" in raw) throw new Error(raw.detail);
  const port = new DiskProcessPort({ selfCommand: pentad() });
  try {
    const disk = await answer<Disk>((done) => port.open(path, done));
    const reserves = disk.kind === "file";
    if (reserves) {
      await answer<null>((done) => disk.register(KEY, done));
      await answer<null>((done) => disk.reserve(KEY, WRITE_EXCLUSIVE_REGISTRANTS, done));
    }
    const [from, to] = [slotOffset(1), slotOffset(PAIR) + BLOCK_BYTES];
    const bytes = new Uint8Array(BLOCK_BYTES).fill(7);
    const raws: number[] = [];
    const cycles: number[] = [];
    for (let at = 0; at < SAMPLES; at++) {
      const begun = performance.now();
      const failure = raw.write(to, bytes);
      if (failure !== null) throw new Error(failure.detail);
      const started = performance.now();
      await answer<null>((done) => disk.write(from, bytes, done));
      await answer<Uint8Array>((done) => disk.read(from, to - from, done));
      if (reserves) await answer((done) => disk.readReservations(done));
      cycles.push(performance.now() - started);
      raws.push(started - begun);
    }
    row(`limit: durable O_DIRECT 4 KiB, ${what}`, milliseconds(raws));
    const limit = { ms: percentile(raws, 0.5), name: "a raw write" };
    const cycle = reserves ? "pulse: write, read, reservations" : "pulse: write, read";
    row(`${cycle}, ${what}`, milliseconds(cycles, limit));
  } finally {
    raw.close();
    await port.close();
  }
}

/**
 * Measures the time from the loss of all links, and of one node's path to the disk, until the other
 * node has the witness vote. The loss of the links alone causes no tie-break, because the
 * heartbeats on the disk continue.
 */
async function judgement(): Promise<void> {
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk: true, watchdog: "process" });
  const [survivor, loser] = [cluster.node(0), cluster.node(1)];
  try {
    await cluster.form();
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      await ready(cluster);
      const started = performance.now();
      cluster.cut();
      loser.pullDisk();
      await claimOf(survivor);
      times.push(performance.now() - started);
      cluster.mend();
      loser.plugDisk(cluster.lun ?? "");
    }
    const { deadMs } = timingOf("fast");
    const silence = { ms: deadMs, name: "deadMs" };
    row("tie-break: from the cut to the vote, fast profile", milliseconds(times, silence));
  } finally {
    await cluster.close();
  }
}

async function ready(cluster: LocalCluster): Promise<void> {
  for (const node of cluster.nodes) {
    await node.until(
      "both are there, with their disk",
      ({ nodes, streams, config }) =>
        config.writable && nodes.every(({ state }) => state === "online") &&
        streams.every(({ name, state, now }) =>
          name !== "storage" || (state === "ok" && now.startsWith("1/1") && !now.includes("held"))
        ),
      60_000,
    );
  }
}

/**
 * Resolves when a node has the witness vote. Polls the status, because the log does not show every
 * claim.
 */
async function claimOf(node: LocalNode): Promise<void> {
  const end = performance.now() + CLAIM_LIMIT_MS;
  for (;;) {
    const status = await node.status();
    if (status?.streams.some(({ now }) => now.includes("witness vote held"))) return;
    if (performance.now() > end) throw new Error(`${node.name} has no vote:\n${node.log()}`);
    await pause(CLAIM_LOOK_MS);
  }
}

/** Measures reservations. They need a SCSI target, and thus a kernel in which one can be set up. */
async function reservations(wanted: boolean): Promise<void> {
  const name = "reservations beside sg_persist";
  const missing = wanted
    ? labMissing()
    : "only with `deno task bench disks lab`, in its own kernels";
  if (missing !== null) return row(name, `skipped: ${missing}`);
  const lab = await Lab.make({ hosts: 2, memory: "512M" });
  try {
    const program = (await lab.program(PR_MAIN)).join(" ");
    await lab.host(2).must(`/lab/target.sh lio ${LAB_BYTES}`);
    const device = (await lab.host(1).must("/lab/login.sh lio h2")).trim().split("\n").at(-1) ?? "";
    const times = JSON.parse(await lab.host(1).must(`${program} ${device}`)) as PrTimes;
    const theirs = (list: readonly number[]) => ({
      ...{ ms: percentile(list, 0.5), name: "sg_persist's" },
    });
    row("limit: sg_persist reads keys, then reservation", milliseconds(times.sgIn));
    row("reading keys and reservation (2 PR IN)", milliseconds(times.in, theirs(times.sgIn)));
    row("limit: sg_persist registers", milliseconds(times.sgOut));
    row("registering (1 PR OUT)", milliseconds(times.out, theirs(times.sgOut)));
  } finally {
    await lab.close();
  }
}

function answer<T>(start: (done: (result: T | DiskFailure) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    start((result) => {
      if (typeof result === "object" && result !== null && "failure" in result) {
        reject(new Error(`${result.failure}: ${result.detail}`));
      } else resolve(result as T);
    })
  );
}
