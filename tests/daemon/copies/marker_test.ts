/** What a host remembers of its copies. */
import assert from "node:assert/strict";
import {
  disksHere,
  readMarker,
  removeMarker,
  writeMarker,
} from "../../../mod/daemon/copies/marker.ts";

Deno.test("a host knows its replicated disks, and takes no other entry for one", async () => {
  const known = await Deno.makeTempDir({ prefix: "pentad-known-" });
  try {
    assert.deepEqual(disksHere({ known: `${known}/none` }), []);
    await Deno.writeTextFile(`${known}/minor-200`, "");
    await Deno.writeTextFile(`${known}/scheduled`, "");
    writeMarker({ known }, "data", { made: "", goes: "", blank: "" });
    writeMarker({ known }, "shop", { made: "/dev/vg0/shop", goes: "/dev/vg0/shop", blank: "" });
    assert.deepEqual(disksHere({ known }).toSorted(), ["data", "shop"]);
    assert.equal(readMarker({ known }, "shop").made, "/dev/vg0/shop");
    removeMarker({ known }, "shop");
    assert.deepEqual(readMarker({ known }, "shop"), { made: "", goes: "", blank: "" });
    assert.deepEqual(disksHere({ known }), ["data"]);
  } finally {
    await Deno.remove(known, { recursive: true });
  }
});
