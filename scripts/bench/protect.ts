/**
 * The copies of `pentad protect`, onto ext4 on a loop device: the first one beside plain rsync, and
 * the last one, which is the part of the pause that depends on the data, beside the least that any
 * program must read. Each time includes the start of the data worker. Needs root, and 5 GB.
 *
 * @module
 */
import type { CopyPass } from "../../mod/base/shell/data_verbs.ts";
import { callDataWorker } from "../../mod/host/linux/data/worker_call.ts";
import { useSelfCommand } from "../../mod/host/linux/data/worker_command.ts";
import { executable } from "../../tests/support/pentad_command.ts";
import { must } from "../lab/shell.ts";
import { percentile, row } from "./machine_limits.ts";

const ROUNDS = 5;
const LARGE_BYTES = 2e9;
const MANY_FILES = 300_000;
/** Longer than the margin within which a copy takes a file for one that has just changed. */
const AGE_MS = 3000;

/** The scripts run beside the directory `data`, whose copy is `disk/data`. */
interface Workload {
  readonly name: string;
  readonly fill: string;
  readonly change: string;
  readonly limit: string;
}

const WORKLOADS: readonly Workload[] = [
  {
    name: "4 KiB changed in 2 GB",
    fill: `head -c ${LARGE_BYTES} /dev/urandom > data/large`,
    change: "dd if=/dev/urandom of=data/large bs=4K seek=99999 count=1 conv=notrunc",
    limit: "cmp data/large disk/data/large",
  },
  {
    name: "300,000 unchanged files",
    fill: `for each in $(seq ${MANY_FILES / 500}); do
      mkdir data/$each; seq 500 | split -l 1 - data/$each/
    done`,
    change: ":",
    limit: "find data -printf '%T@ %C@\\n' > /dev/null",
  },
];

export async function benchProtect(): Promise<void> {
  if (Deno.uid() !== 0) return row("the copies of protect", "not measured: needs root");
  const file = executable();
  if (file !== null) useSelfCommand([file]);

  for (const workload of WORKLOADS) {
    const folder = await Deno.makeTempDir({ prefix: "pentad-bench-" });
    try {
      await measure(folder, workload);
    } finally {
      await must("sh", "-c", 'umount "$0/disk"; rm -r "$0"', folder);
    }
  }
}

async function measure(folder: string, { name, fill, change, limit }: Workload): Promise<void> {
  const path = `${folder}/data`;
  const sh = (script: string) => must("sh", "-euc", `cd "$0"; ${script}`, folder);
  const request = { root: `${folder}/disk`, directories: [{ path, place: "data" }] };
  const copy = (pass: CopyPass) => time(() => callDataWorker("copy-to-disk", { ...request, pass }));
  const mount = `mkfs.ext4 -q -N ${
    2 * MANY_FILES
  } image 4G; mount -o loop,noinit_itable image disk`;
  const countWritten = async () =>
    512 * Number(await sh("awk '{ print $7 }' /sys/dev/block/$(mountpoint -d disk)/stat"));

  await sh(`mkdir data disk; ${fill}; ${mount}; sync -f data`);
  const rsyncMs = await time(() => sh("rsync --archive data disk/; sync -f disk"));
  await sh(`umount disk; rm image; ${mount}`);
  await new Promise((resolve) => setTimeout(resolve, AGE_MS));
  const [measures] = await callDataWorker("measure-trees", { paths: [path] });
  const announcedMs = measures?.copyMs ?? NaN;
  const firstMs = await copy("live");

  const lasts: number[] = [];
  const limits: number[] = [];
  const before = await countWritten();
  for (let round = 0; round < ROUNDS; round++) {
    await sh(change);
    lasts.push(await copy("last"));
    limits.push(await time(() => sh(limit)));
  }
  const written = (await countWritten() - before) / ROUNDS;
  const originals = [{ path, kept: `${path}.kept` }];
  const asideMs = await time(() => callDataWorker("set-aside", { originals }));

  const lastMs = percentile(lasts, 0.5);
  const beside = (ms: number, otherMs: number) => `${ms} ms   ${(ms / otherMs).toFixed(2)} ×`;
  row(`pause, ${name}`, `${beside(lastMs, percentile(limits, 0.5))} ${limit.split(" ")[0]}`);
  row("  written to the disk", `${Math.round(written / 1024)} KiB`);
  row("  rehearsed for the plan", `${beside(announcedMs, lastMs)} that pause`);
  row("  setting the original aside", `${asideMs} ms`);
  row("  first copy", `${beside(firstMs, rsyncMs)} rsync`);
}

async function time(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return Math.round(performance.now() - began);
}
