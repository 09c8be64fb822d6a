/** Reads and writes clean-up records in a process that previously failed to read the boot id. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { HeldList } from "../../../mod/host/linux/process/cleanup_records.ts";

const BOOT = "/proc/sys/kernel/random/boot_id";
const held = { id: resourceId("exec:web"), note: "note", undo: [] };
const [folder = ""] = Deno.args;
const records = new HeldList(folder, "0".repeat(32));
const boot = Deno.readTextFileSync(BOOT).trim();
Deno.writeTextFileSync(`${folder}/held/${held.id}`, JSON.stringify({ format: 1, boot, ...held }));
const { readTextFileSync } = Deno;
Deno.readTextFileSync = (path) => {
  if (path === BOOT) throw new Error("Too many open files (os error 24)");
  return readTextFileSync(path);
};
assert.equal(records.read(held.id), "damaged");
assert.deepEqual(records.ids(), [held.id]);
assert.throws(() => records.write(held), /The kernel's boot id cannot be read/);
Deno.readTextFileSync = readTextFileSync;
assert.deepEqual(records.read(held.id), held);
console.log("kept");
