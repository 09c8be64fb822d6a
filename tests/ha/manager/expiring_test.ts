/** When a node's list of expiring addresses counts as evidence. */
import assert from "node:assert/strict";
import { type BootId, bootId, nodeId, resourceId } from "../../../mod/base/id.ts";
import { instant } from "../../../mod/base/time.ts";
import { HaContext } from "../../../mod/ha/context.ts";
import { HaFiles } from "../../../mod/ha/files/ha_files.ts";
import { ExpiringAddresses } from "../../../mod/ha/node/expiring_addresses.ts";
import { UnguardedMarks } from "../../../mod/ha/node/unguarded_marks.ts";
import { specOf } from "../desk.ts";
import { BOOT, sceneOf } from "../scene.ts";

const [ID, HOLDER] = [resourceId("ip:web"), nodeId(2)];
const START = { spec: specOf(3), now: instant(0) };

/** The frame that the holder sends under this version of the status. */
function frameAt(statusVersion: number): Uint8Array {
  const context = new HaContext(HOLDER, BOOT, START);
  const files = Object.assign(new HaFiles(), { statusVersion });
  new ExpiringAddresses(context, { files, marks: new UnguardedMarks(), health: () => null }).onOwn([
    ID,
  ]);
  const [effect] = context.take();
  assert.ok(effect?.kind === "frame");
  return effect.bytes;
}

/** What a node applies as version 7 of the status, and the incarnation that it has heard last. */
interface Known {
  readonly unguarded?: boolean;
  readonly whole?: boolean;
  readonly boot?: BootId | null;
}

function counts(
  frame: Uint8Array,
  { unguarded = false, whole = false, boot = BOOT }: Known,
): boolean {
  const { status, health } = sceneOf({ nodes: { 2: { unguarded } } });
  const known = health(HOLDER);
  const files = Object.assign(new HaFiles(), { status, statusVersion: 7 });
  const context = new HaContext(nodeId(1), BOOT, START);
  const marks = new UnguardedMarks();
  const parts = { files, marks, health: () => known && { ...known, boot } };
  const expiring = new ExpiringAddresses(context, parts);
  expiring.onFrame(HOLDER, frame);
  marks.onApplied(files, whole);
  assert.equal(expiring.expires(HOLDER, resourceId("ip:other")), false);
  return expiring.expires(HOLDER, ID);
}

Deno.test("a list counts for its incarnation, and only if no mark may have followed it", () => {
  const table: [number, Known, boolean][] = [
    [6, {}, true],
    [7, { boot: bootId("00000000000000bb") }, false],
    [7, { boot: null }, false],
    [7, { unguarded: true }, false],
    [8, { unguarded: true }, true],
    [6, { whole: true }, false],
    [7, { whole: true }, true],
  ];
  for (const [version, known, expected] of table) {
    assert.equal(counts(frameAt(version), known), expected, JSON.stringify([version, known]));
  }
  assert.equal(counts(frameAt(7).slice(0, -1), {}), false, "a damaged frame");
});
