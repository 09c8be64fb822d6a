/** What may become of an administrator's device, whose DRBD metadata lies elsewhere. */
import assert from "node:assert/strict";
import { chooseAttachment } from "../../../mod/daemon/copies/in_place/attachment.ts";

const BOTH = [false, true];

/** Returns the outcomes for the node `a`, over all values of what is not given. */
function listOutcomes(
  content: "own" | "blank" | "foreign",
  { currents = [[], ["a"], ["b"], ["a", "b"]], metadata = BOTH, orders = BOTH, news = BOTH } = {},
): string {
  const copies = metadata.flatMap((hasMetadata) =>
    orders.map((isOverwritten) => ({ content, hasMetadata, isOverwritten }))
  );
  const disks = currents.flatMap((current) => news.map((isNew) => ({ current, isNew })));
  const all = copies.flatMap((copy) => disks.map((disk) => chooseAttachment(copy, disk, "a")));
  return [...new Set(all)].join();
}

Deno.test("DRBD never gets a device with other data", () => {
  assert.equal(listOutcomes("foreign"), "refuse");
});

Deno.test("an empty device never passes for a copy, whatever its metadata says", () => {
  assert.equal(listOutcomes("blank", { currents: [[], ["a"], ["a", "b"]] }), "refuse");
  assert.equal(listOutcomes("blank", { currents: [["b"]] }), "begin");
});

Deno.test("a full volume gets new metadata only as the first copy, or by an order", () => {
  const bare = { metadata: [false], orders: [false] };
  assert.equal(listOutcomes("own", { ...bare, currents: [["a"]], news: [true] }), "begin");
  assert.equal(listOutcomes("own", { ...bare, currents: [[], ["b"]] }), "refuse");
  assert.equal(listOutcomes("own", { ...bare, news: [false] }), "refuse");
  assert.equal(listOutcomes("own", { metadata: [true], orders: [false] }), "keep");
  assert.equal(listOutcomes("own", { orders: [true] }), "overwrite");
});
