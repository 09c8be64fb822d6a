/** Writes through a running guest. Each function returns once the guest has its confirmation. @module */
import { createHash } from "node:crypto";
import { type Drive, findSetting, listDrives } from "../../mod/base/proxmox/drives.ts";
import { Prng } from "../../mod/base/prng.ts";
import { parseSize } from "../../mod/base/size.ts";
import { propertyIn } from "../../mod/base/text/property_string.ts";
import { shellWord } from "../../mod/base/text/shell_word.ts";
import type { Guest } from "./guests.ts";
import { BLOCK_BYTES, type Host, type QmpMessage } from "./host.ts";
import type { Ledger } from "./judge.ts";
import { volumeOf, WRITES_FILE } from "./observation.ts";

const QEMU_FOLDER = "/run/qemu-server";
const COUNT = `n=$(($(cat /counter 2> /dev/null) + 1))
echo $n | dd of=/counter conv=notrunc,fsync 2> /dev/null && echo $n`;

export interface BlockWrite {
  readonly key: string;
  readonly offset: number;
  readonly bytes: number;
  /** The value of each byte. */
  readonly pattern: number;
}

export function listCurrentDrives({ definition }: Guest, keys: RegExp): Drive[] {
  return listDrives(definition).filter(({ key, snapshot, isPending }) =>
    keys.test(key) && snapshot === null && !isPending
  );
}

/** Makes the write with this number on each of the guest's disks. */
export async function writeToDisks(host: Host, guest: Guest, number: number): Promise<Ledger> {
  const drives = listCurrentDrives(guest, /^(scsi|mp|rootfs)/);
  if (guest.kind === "ct") {
    await appendLines(host, guest, { drives, name: `write-${number}` });
    return Object.fromEntries(
      drives.map((drive) => [volumeOf(drive), { [`write-${number}`]: drive.key }]),
    );
  }

  const random = new Prng(number);
  const writes = drives.map((drive) => {
    const last = (parseSize(propertyIn(drive.value, "size") ?? "") ?? 0) / BLOCK_BYTES - 1;
    // The last block is next to DRBD's metadata, and the first one has the boot sector.
    const offset = BLOCK_BYTES * (random.chance(0.3) ? last : random.between(1, last));
    return { ...drive, offset, bytes: BLOCK_BYTES, pattern: random.between(1, 255) };
  });
  await writeBlocks(host, guest.vmid, writes);
  return Object.fromEntries(writes.map((write) => {
    const hash = createHash("md5").update(new Uint8Array(write.bytes).fill(write.pattern));
    return [volumeOf(write), { [write.offset]: hash.digest("hex") }];
  }));
}

/** qemu-io does not send its errors to the monitor, but QEMU's statistics count each success. */
export async function writeBlocks(
  host: Host,
  vmid: number,
  writes: readonly BlockWrite[],
): Promise<void> {
  const query = { execute: "query-blockstats" };
  const commands = writes.flatMap(({ key, offset, bytes, pattern }) =>
    [`aio_write -q -f -P ${pattern} ${offset} ${bytes}`, "aio_flush"].map((command) => ({
      execute: "human-monitor-command",
      arguments: { "command-line": `qemu-io -d ${key} "${command}"` },
    }))
  );
  const messages = await host.monitor(`${QEMU_FOLDER}/${vmid}.qmp`, query, ...commands, query);

  const [before = 0, after = 0] = messages.flatMap(countWrittenBytes);
  if (after - before < writes.reduce((sum, { bytes }) => sum + bytes, 0)) {
    const errors = messages.map((each) => each.return).filter((each) => typeof each === "string");
    throw new Error(`A write of ${vmid} has failed ${errors.join("")}`);
  }
}

/** True if the guest runs code of its own that can count. */
export function canCount({ isRunning, definition }: Guest): boolean {
  return isRunning && findSetting(definition, "bios") === null;
}

/** Has the guest read a number from its disk and write the next one, which it returns. */
export async function count(host: Host, { kind, vmid }: Guest): Promise<number> {
  if (kind === "vm") return await host.count(`${QEMU_FOLDER}/${vmid}.serial0`);
  return Number((await runInside(host, vmid, COUNT)).trim().split("\n").at(-1));
}

async function appendLines(
  host: Host,
  { vmid }: Guest,
  { drives, name }: { readonly drives: readonly Drive[]; readonly name: string },
): Promise<void> {
  const folders = drives.map(({ value }) => `${propertyIn(value, "mp") ?? ""}/`);
  const appends = drives.map(({ key }, at) =>
    `echo ${name} ${key} | dd conv=fsync >> ${folders[at]}${WRITES_FILE}`
  );
  await runInside(host, vmid, appends.join(" && "));

  // A freeze empties ext4's journal, which debugfs does not read. ZFS refuses it, and needs none.
  const pid = /^\d+$/m.exec(await host.must(`lxc-info -n ${vmid} -p -H`))?.[0];
  for (const path of folders.map((folder) => `/proc/${pid}/root${folder}`)) {
    await host.run(`fsfreeze --freeze ${path} && fsfreeze --unfreeze ${path}`);
  }
}

function runInside(host: Host, vmid: number, script: string): Promise<string> {
  return host.must(`lxc-attach -n ${vmid} -- /bin/sh -c ${shellWord(script)}`);
}

function countWrittenBytes({ return: devices }: QmpMessage): number[] {
  return Array.isArray(devices)
    ? [devices.reduce((sum, { stats }) => sum + stats.wr_bytes, 0)]
    : [];
}
