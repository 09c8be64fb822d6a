/** Which volumes one round of snapshots covers. */
import assert from "node:assert/strict";
import { findPreparedSnapshot } from "../../../mod/base/proxmox/prepared_snapshot.ts";

const MACHINE = `efidisk0: s:efi
ide0: s:vm-100-cloudinit,media=cdrom
ide2: s:iso/a.iso,media=cdrom
scsi0: s:root,backup=0
tpmstate0: s:tpm
vmstate: s:memory`;
const CONTAINER = "mp0: s:data,mp=/a,backup=1\nmp1: s:cache,mp=/b\nrootfs: s:root";

const CASES = [
  ["one", "prepare", MACHINE, "s:efi s:root s:tpm"],
  ["one", "delete", MACHINE, undefined],
  ["one", "prepare", CONTAINER, "s:data s:cache s:root"],
  ["vzdump", "prepare", CONTAINER, "s:data s:root"],
] as const;

Deno.test("a prepared snapshot has exactly the volumes that Proxmox VE will ask for", () => {
  for (const [name, state, drives, expected] of CASES) {
    const text =
      `scsi5: s:new\n\n[old]\nscsi6: s:old\n\n[${name}]\n${drives}\nsnapstate: ${state}\n`;
    assert.equal(findPreparedSnapshot(text, name)?.sources.join(" "), expected);
    assert.equal(findPreparedSnapshot(text, "old"), null);
  }
});
