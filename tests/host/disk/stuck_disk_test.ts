/**
 * Disk processes that no signal can kill: they write to a frozen file system (fsfreeze(8)), which
 * can still be read, like a thin pool without free space.
 */
import assert from "node:assert/strict";
import { DiskProcessPort, STUCK_MAX } from "../../../mod/host/linux/disk/port.ts";
import { heldProcess } from "../../../mod/host/linux/disk/hung_workers.ts";
import type { Disk, DiskFailure } from "../../../mod/host/ports.ts";
import { readableText } from "../../../mod/host/linux/fs/readable.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { readAllStats } from "../../support/processes.ts";

const MAIN = new URL("../disk_worker_main.ts", import.meta.url).pathname;
const SELF = [Deno.execPath(), "run", "-A", "--no-lock", MAIN];
const BYTES = 64 * 4096;

function sh(command: string): boolean {
  return new Deno.Command("sh", { args: ["-c", command], stderr: "null" }).outputSync().success;
}

const folder = Deno.uid() === 0 ? Deno.makeTempDirSync({ prefix: "pentad-stuck-" }) : null;
const mounted = folder !== null && sh(
  `cd ${folder} && truncate -s 32M image && mkfs.ext4 -q image && mkdir disk && mount -o loop image disk`,
);
if (!mounted) console.log("skipped: disk processes that hang: no file system can be mounted here");

/**
 * Hangs with its memory map locked: one thread writes to a mapped file, while another one wants to
 * change its protection.
 */
const HANGS = `
const libc = Deno.dlopen("libc.so.6", {
  open: { parameters: ["buffer", "i32"], result: "i32" },
  mmap: { parameters: ["usize", "usize", "i32", "i32", "i32", "i64"], result: "pointer" },
  memset: { parameters: ["pointer", "i32", "usize"], result: "pointer", nonblocking: true },
  mprotect: { parameters: ["pointer", "usize", "i32"], result: "i32", nonblocking: true },
}).symbols;
const file = libc.open(new TextEncoder().encode(Deno.args[0] + "\\0"), 2);
const page = libc.mmap(0n, 4096n, 3, 1, file, 0n);
libc.memset(page, 1, 1n);
setTimeout(() => libc.mprotect(page, 4096n, 1), 300);
`;

Deno.test({
  name: "an unrelated hung process does not block the search for our own processes",
  ignore: !mounted,
  fn: async () => {
    const path = `${folder}/disk/mapped`;
    Deno.writeFileSync(path, new Uint8Array(4096));
    Deno.writeTextFileSync(`${folder}/hangs.js`, HANGS);
    assert.ok(sh(`sync && fsfreeze -f ${folder}/disk`));
    const args = ["run", "-A", "--no-lock", `${folder}/hangs.js`, path];
    const stranger = new Deno.Command(Deno.execPath(), { args }).spawn();
    try {
      const reads = `timeout 2 cat /proc/${stranger.pid}/cmdline`;
      for (let tries = 0; tries < 100 && sh(reads); tries++) {
        await new Promise((done) => setTimeout(done, 100));
      }
      const module = new URL("../../../mod/host/linux/disk/hung_workers.ts", import.meta.url);
      const look = `import { heldProcess } from "${module}"; heldProcess("/dev/none");`;
      Deno.writeTextFileSync(`${folder}/look.ts`, look);
      assert.ok(sh(`timeout 60 ${Deno.execPath()} run -A --no-check --no-lock ${folder}/look.ts`));
    } finally {
      sh(`fsfreeze -u ${folder}/disk`);
      stranger.kill("SIGKILL");
      await stranger.status;
    }
  },
});

/** Counts the children that wait in a system call on one block of this file: proc_pid_syscall(5). */
function countBlocked(path: string): number {
  return readAllStats().filter(({ pid, parent }) => {
    if (parent !== Deno.pid) return false;
    const [, descriptor, , length] = (readableText(`/proc/${pid}/syscall`) ?? "").split(" ");
    return Number(length) === 4096 && sh(`test /proc/${pid}/fd/${Number(descriptor)} -ef ${path}`);
  }).length;
}

Deno.test({
  name: "processes do not pile up on a disk that blocks writes, and it is used once it recovers",
  ignore: !mounted,
  fn: async () => {
    const path = `${folder}/disk/lun`;
    Deno.writeFileSync(path, new Uint8Array(BYTES));
    const port = new DiskProcessPort({ selfCommand: SELF });
    const pause = (ms: number) => new Promise((done) => setTimeout(done, ms));
    let opened = 0;
    const open = () =>
      new Promise<Disk | DiskFailure>((done) => port.open(path, done)).then((disk) => {
        assert.ok(!("failure" in disk));
        opened++;
        return disk;
      });
    assert.ok(sh(`fsfreeze -f ${folder}/disk`));
    try {
      for (let round = 0; round < STUCK_MAX; round++) {
        const disk = await open();
        const isHeld = heldProcess(path, Deno.pid) !== null;
        assert.equal(isHeld, round > 0, "only what was given up in a write is held");
        disk.write(0, new Uint8Array(4096), () => {});

        // The process must be in its write before the kill, or it would simply exit.
        await until("the write is blocked", 60, () => countBlocked(path) > round);
        disk.close();
      }
      const next = open();
      await pause(2000);
      assert.equal(opened, STUCK_MAX, "no more processes than those");
      assert.ok(sh(`fsfreeze -u ${folder}/disk`));
      const disk = await next;
      assert.equal(await new Promise((done) => disk.write(0, new Uint8Array(4096), done)), null);
      while (heldProcess(path, Deno.pid) !== null) await pause(50);
      disk.close();
    } finally {
      sh(`fsfreeze -u ${folder}/disk`);
      await port.close();
      assert.ok(sh(`umount ${folder}/disk && rm -r ${folder}`));
    }
  },
});
