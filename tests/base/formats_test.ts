/** The format versions that a build reports, and which switches they allow. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { TREE_FILES } from "../../mod/base/stored/tree_files.ts";
import { STORED_FILES } from "../../mod/base/stored/table.ts";
import { FORMATS, listFormats, readFormats, upgradeFault } from "../../mod/base/text/formats.ts";
import { PEER_VERSION } from "../../mod/config/transport/channel.ts";
import { JOIN_VERSION } from "../../mod/join/mod.ts";

Deno.test("FORMATS matches the protocol versions in use", () => {
  assert.equal(FORMATS.peer, PEER_VERSION);
  assert.equal(FORMATS.join, JOIN_VERSION);
});

Deno.test("upgradeFault() refuses older formats, and newer ones except database and identity", () => {
  assert.equal(upgradeFault(FORMATS, FORMATS), null);
  for (const [name, version] of Object.entries(FORMATS)) {
    const older = { ...FORMATS, [name]: version - 1 };
    const newer = { ...FORMATS, [name]: version + 1 };
    assert.match(upgradeFault(FORMATS, older) ?? "", new RegExp(name));
    const own = name === "database" || name === "identity";
    assert.equal(upgradeFault(FORMATS, newer) === null, own);
  }
});

Deno.test("a higher version of any stored file allows the upgrade, and refuses the way back", () => {
  const all = Object.values(STORED_FILES).flat();
  const raised = { ...TREE_FILES.requirements, version: 2 };
  const next = listFormats([...all, raised]);

  assert.equal(upgradeFault(FORMATS, next), null);
  assert.match(upgradeFault(next, FORMATS) ?? "", /"ha\/requirements\/\*" only up to format 1/);
  assert.deepEqual(listFormats([...all, { ...raised, isBackwardCompatible: true }]), FORMATS);
});

Deno.test("readFormats() accepts only complete tables", async () => {
  assert.deepEqual(readFormats({ ...FORMATS, later: 1 }), { ...FORMATS, later: 1 });
  await fc.assert(fc.property(fc.anything(), (any) => readFormats(any) === null));
});
