/** The table of format versions agrees with the modules that define them. */
import assert from "node:assert/strict";
import fc from "fast-check";
import { FORMATS, readFormats, upgradeFault } from "../../mod/base/text/formats.ts";
import { PEER_VERSION } from "../../mod/config/transport/channel.ts";
import { FORM } from "../../mod/host/linux/database/schema.ts";
import { JOIN_VERSION } from "../../mod/join/mod.ts";
import { LAYOUT_VERSION } from "../../mod/storage/layout/block.ts";

Deno.test("FORMATS matches the protocol and storage versions in use", () => {
  assert.equal(FORMATS.peer, PEER_VERSION);
  assert.equal(FORMATS.join, JOIN_VERSION);
  assert.equal(FORMATS.disk, LAYOUT_VERSION);
  assert.equal(FORMATS.database, FORM);
});

Deno.test("upgradeFault() refuses older formats, and newer ones except database and identity", () => {
  assert.equal(upgradeFault(FORMATS, FORMATS), null);
  for (const name of Object.keys(FORMATS) as (keyof typeof FORMATS)[]) {
    const older = { ...FORMATS, [name]: FORMATS[name] - 1 };
    const newer = { ...FORMATS, [name]: FORMATS[name] + 1 };
    assert.match(upgradeFault(FORMATS, older) ?? "", new RegExp(name));
    const own = name === "database" || name === "identity";
    assert.equal(upgradeFault(FORMATS, newer) === null, own);
  }
});

Deno.test("readFormats() accepts only complete tables", () => {
  assert.deepEqual(readFormats({ ...FORMATS, later: 1 }), { ...FORMATS, later: 1 });
  fc.assert(fc.property(fc.anything(), (any) => readFormats(any) === null));
});
