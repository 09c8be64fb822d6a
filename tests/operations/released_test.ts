/** The records that this version writes are read by the releases, whose parsers run here. */
import assert from "node:assert/strict";
import { buildName, FIFTH_RELEASE, RELEASES } from "../../mod/base/build/build.ts";
import { parseDisk, printDisk } from "../../mod/base/cluster/replicated_disk.ts";
import { findSectorBytes } from "../../mod/base/replication/storage_traits.ts";
import { withCopyAt } from "../../mod/operations/disks/move.ts";
import { newDisk } from "../../mod/operations/disks/new_disk.ts";
import { withLoss } from "../../mod/operations/disks/use.ts";
import { afterRestore, recordsIn, withoutNodes } from "../../mod/operations/records.ts";
import { ran } from "../../scripts/lab/shell.ts";
import { findStoredFile } from "../base/stored/declared.ts";
import { isSkipped } from "../support/skip.ts";
import { COPY, DISK, printed, SAMPLES, treeOf } from "./samples.ts";

const ROOT = new URL("../..", import.meta.url).pathname;
const RELEASE = "1da4955c";

const { code } = await ran(["git", "-C", ROOT, "cat-file", "-e", RELEASE]);
const missing = code === 0 ? null : `the repository lacks the commit ${RELEASE}`;

// The first release has no records.
for (const release of RELEASES.slice(1)) {
  const name = `${buildName(release)} parses every record, and keeps a scheduled copy's new fields`;
  Deno.test(name, { ignore: isSkipped(name, missing) }, () => parseRecordsIn(release.build));
}

async function parseRecordsIn(commit: string): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-released-" });
  try {
    const script = 'git -C "$1" archive "$2" mod/base | tar -x -C "$3"';
    assert.equal((await ran(["sh", "-c", script, "sh", ROOT, commit, folder])).code, 0);
    const copy = {
      ...COPY,
      proof: { term: 1, identity: "uuid", hasContent: true },
      doubt: "it was emptied",
      chosen: "nodeB",
      forks: { nodeB: null },
      sshPorts: { nodeA: 2222 },
    };
    const definition = { size: "1G", tuning: { "c-max-rate": "50M" } };
    const disks = [
      newDisk(definition, { members: DISK.nodes, others: [], now: 9 }),
      withCopyAt(DISK, { from: "nodeB", node: "nodeC", size: 2 ** 30, now: 9 }),
      withCopyAt(DISK, { from: "nodeB", node: "nodeB", size: null, now: 9 }),
      withLoss(DISK, "nodeB", 9),
      { ...DISK, growth: { size: 2 ** 30, ready: [] } },
    ];
    const tree = treeOf(SAMPLES);
    const files = [
      ...recordsIn(tree).map(({ path, record }) => ({ path, bytes: printed(path, record) })),
      { path: "ha/copies/shop", bytes: printed("ha/copies/shop", copy) },
      ...disks.map((disk) => ({ path: "ha/disks/shop", bytes: printed("ha/disks/shop", disk) })),
      ...afterRestore(tree),
      ...withoutNodes(tree, (node) => node === "nodeA", 9),
      ...withoutNodes(tree, (node) => node === "nodeB", 9),
    ];
    for (const { path, bytes } of files) {
      const [module, parse = ""] = findStoredFile("tree", path)?.reader?.split("#") ?? [];
      const released = await import(`file://${folder}/mod/${module}`);
      const record = released[parse](bytes);
      assert.notEqual(record, null, new TextDecoder().decode(bytes));
      if (parse === "parseScheduled") assert.deepEqual(released.printScheduled(record), bytes);
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test("version 0.4.0 reads a disk with a sector size, and keeps enough to find it again", {
  ignore: isSkipped("a disk's record in version 0.4.0", missing),
}, async () => {
  const folder = await Deno.makeTempDir({ prefix: "pentad-released-" });
  try {
    const script = 'git -C "$1" archive "$2" mod/base | tar -x -C "$3"';
    assert.equal(
      (await ran(["sh", "-c", script, "sh", ROOT, FIFTH_RELEASE.build, folder])).code,
      0,
    );
    const released = await import(`file://${folder}/mod/base/cluster/replicated_disk.ts`);
    const identity = { uuid: "0123456789abcdef", path: null, sectorBytes: 4096, isEncrypted: true };
    const identities = { nodeA: identity, nodeB: identity };

    const written = printDisk({ ...DISK, identities, sectorBytes: 4096 });
    const rewritten = parseDisk(released.printDisk(released.parseDisk(written)));
    assert.deepEqual(rewritten?.identities, identities);
    assert.equal(rewritten && findSectorBytes(rewritten), 4096);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
