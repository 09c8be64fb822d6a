/** What a host remembers about its copies. */
import assert from "node:assert/strict";
import {
  disksHere,
  readMarker,
  removeMarker,
  writeMarker,
} from "../../../mod/daemon/copies/marker.ts";

Deno.test("a host lists its replicated disks, and ignores other entries", async () => {
  const known = await Deno.makeTempDir({ prefix: "pentad-known-" });
  try {
    assert.deepEqual(disksHere({ known: `${known}/none` }), []);
    await Deno.writeTextFile(`${known}/minor-200`, "");
    await Deno.writeTextFile(`${known}/scheduled`, "");
    const none = { made: "", goes: "", blank: "", chosen: null };
    const shop = {
      ...none,
      made: "/dev/vg0/shop",
      chosen: { wish: "vg0", place: "/dev/vg0/shop" },
    };
    writeMarker({ known }, "data", none);
    writeMarker({ known }, "shop", shop);
    assert.deepEqual(disksHere({ known }).toSorted(), ["data", "shop"]);
    assert.deepEqual(readMarker({ known }, "shop"), shop);
    removeMarker({ known }, "shop");
    assert.deepEqual(readMarker({ known }, "shop"), none);
    assert.deepEqual(disksHere({ known }), ["data"]);
  } finally {
    await Deno.remove(known, { recursive: true });
  }
});
