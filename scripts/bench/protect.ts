/**
 * The copies of `pentad protect`, onto ext4 on a loop device: the first one beside plain rsync, and
 * the last one, which is the part of the pause that depends on the data. Needs root.
 *
 * @module
 */
import type { CopyPass } from "../../mod/base/shell/data_verbs.ts";
import { prepareWorkerCall } from "../../mod/host/linux/data/worker_call.ts";
import { HostJobs } from "../../mod/daemon/protect/host_jobs.ts";
import { must } from "../lab/shell.ts";
import { percentile, row } from "./machine_limits.ts";

const ROUNDS = 3;
const FILES = 2000;
const FILE_BYTES = [16 * 1024, 160 * 1024] as const;
/** What a service changes between the copy before the pause and the one in it. */
const CHANGED_FILES = 20;
/** Longer than the margin within which a copy takes a file for one that has just changed. */
const AGE_MS = 2500;

/** Mounts the disk in a namespace of its own, and prints the milliseconds that "$2" takes there. */
const TIMED = `mount -o loop,noinit_itable "$1/disk.img" "$1/disk"
script=$2; shift 2
began=$(date +%s%N)
sh -euc "$script" sh "$@" > /dev/null
echo $(( ($(date +%s%N) - began) / 1000000 )) >&2`;
const RSYNC = 'rsync --archive "$1/" "$2/data/"; sync -f "$2"';

export async function benchProtect(): Promise<void> {
  if (Deno.uid() !== 0) return row("the copies of protect", "not measured: needs root");
  const pauses: number[] = [];
  for (const bytes of FILE_BYTES) {
    const { rsync, first, last } = await measure(bytes);
    const what = `${FILES} files, ${Math.round(FILES * bytes / 1024 ** 2)} MiB`;
    row(`first copy of ${what}`, `${first} ms   ${(first / rsync).toFixed(2)} × rsync's`);
    row(`last copy of ${what}`, `${last} ms`);
    pauses.push(last);
  }
  const [small = 1, large = 1] = pauses;
  row("last copy with ten times the bytes", `${(large / small).toFixed(2)} ×`);
}

async function measure(bytes: number): Promise<Record<"rsync" | "first" | "last", number>> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-bench-" });
  const [data, disk] = [`${folder}/data`, `${folder}/disk`];
  const times = { rsync: [] as number[], first: [] as number[], last: [] as number[] };
  // A new file, because the kernel may still be unmounting the previous one.
  const format = () => must("sh", "-c", 'rm -f "$0"; mkfs.ext4 -q "$0" 1G', `${folder}/disk.img`);
  const copy = (pass: CopyPass) => {
    const request = { root: disk, directories: [{ path: data, place: "data" }], pass };
    const { command, env } = prepareWorkerCall({ verb: "copy-to-disk", request });
    const variables = Object.entries(env).map((pair) => pair.join("="));
    return timed(folder, 'exec env "$@"', [...variables, ...command]);
  };
  try {
    await must("mkdir", data, disk);
    await must(
      "sh",
      "-c",
      `head -c ${FILES * bytes} /dev/urandom | split -a 4 -b ${bytes} - "$0/"`,
      data,
    );
    await must("sync", "-f", data);
    for (let round = 0; round < ROUNDS; round++) {
      await format();
      times.rsync.push(await timed(folder, RSYNC, [data, disk]));
      await new Promise((resolve) => setTimeout(resolve, AGE_MS));
      await format();
      times.first.push(await copy("live"));
      for (let at = 0; at < CHANGED_FILES; at++) {
        await Deno.writeFile(`${data}/new-${at}`, new Uint8Array(FILE_BYTES[0]).fill(round + 1));
      }
      times.last.push(await copy("last"));
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
  const median = (values: readonly number[]) => percentile(values, 0.5);
  return { rsync: median(times.rsync), first: median(times.first), last: median(times.last) };
}

/** Runs as a job, which ends whatever the script leaves in the background. */
async function timed(folder: string, script: string, args: readonly string[]): Promise<number> {
  const jobs = new HostJobs();
  const inside = ["sh", "-euc", TIMED, "sh", folder, script, ...args];
  for (;;) {
    const state = await jobs.run({ name: "copy", script: 'unshare --mount "$@"', args: inside });
    if ("progress" in state) continue;
    if (state.code !== 0) throw new Error(state.err);
    return Number(state.err.trim().split("\n").at(-1));
  }
}
