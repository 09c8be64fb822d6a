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
    assert.deepEqual(await disksHere({ known: `${known}/none` }), []);
    await Deno.writeTextFile(`${known}/minor-200`, "");
    await Deno.writeTextFile(`${known}/scheduled`, "");
    const none = { made: "", goes: "", blank: "", chosen: null, replaced: "", metadataEnd: 0 };
    const shop = {
      ...none,
      made: "/dev/vg0/shop",
      chosen: { wish: "vg0", place: "/dev/vg0/shop" },
    };
    await writeMarker({ known }, "data", none);
    await writeMarker({ known }, "shop", shop);
    assert.deepEqual(await disksHere({ known }), ["data", "shop"]);
    assert.deepEqual(await readMarker({ known }, "shop"), shop);
    const renewed = { ...none, made: "/dev/sdb", replaced: "41ff659a597e1f7a", metadataEnd: 8192 };
    await writeMarker({ known }, "shop", renewed);
    assert.deepEqual(await readMarker({ known }, "shop"), renewed);
    await removeMarker({ known }, "shop");
    assert.deepEqual(await readMarker({ known }, "shop"), none);
    assert.deepEqual(await disksHere({ known }), ["data"]);
  } finally {
    await Deno.remove(known, { recursive: true });
  }
});
