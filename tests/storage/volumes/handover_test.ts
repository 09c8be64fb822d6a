/** When a node takes a volume, and when it lets go. The guest migrates from `a` to `b`. */
import assert from "node:assert/strict";
import { type Claim, PHASES } from "../../../mod/base/volumes/volume.ts";
import {
  advanceMigration,
  chooseStep,
  type HandoverStep,
  needsHandover,
  type VolumeView,
  whyNotActivate,
} from "../../../mod/storage/mod.ts";

const SOURCE: VolumeView = {
  self: "a",
  claim: null,
  owner: "a",
  isOwnerDead: false,
  isQuorate: true,
  isCurrent: true,
  isPrimary: true,
  isPeerPrimary: false,
  isReached: true,
  mapping: "active",
  isOpen: true,
  isOverdue: false,
};
const UNUSED: VolumeView = { ...SOURCE, isOpen: false };
const IDLE: VolumeView = { ...UNUSED, isPrimary: false, mapping: "none" };
const TARGET: VolumeView = { ...SOURCE, self: "b", isPrimary: false, mapping: "held" };
const STANDBY: VolumeView = { ...TARGET, mapping: "standby" };
const SWITCHED = { ...claimAt("sent"), owner: "b" };

function claimAt(phase: Claim["phase"], node = "b"): { claim: Claim } {
  return { claim: { node, phase } };
}

Deno.test("each state of a volume has its next step", () => {
  const table: readonly (readonly [string, VolumeView, HandoverStep | null])[] = [
    ["in use", SOURCE, null],
    ["in use, and wanted", { ...SOURCE, ...claimAt("wanted") }, null],
    ["in use without a quorum", { ...SOURCE, isQuorate: false }, null],
    ["unused", UNUSED, null],
    ["unused, and wanted", { ...UNUSED, ...claimAt("wanted") }, "release"],
    ["unused without a quorum", { ...UNUSED, isQuorate: false }, "release"],
    ["unused, and old", { ...UNUSED, isCurrent: false }, "release"],
    ["left paused", { ...SOURCE, mapping: "paused" }, "resume"],
    ["source before the rename", { ...SOURCE, ...claimAt("sent") }, null],
    ["source after the rename", { ...SOURCE, ...SWITCHED }, "surrender"],
    ["source after a takeover", { ...SOURCE, ...claimAt("held"), owner: "b" }, null],
    ["half surrendered", { ...SOURCE, mapping: "failed" }, "surrender"],
    ["surrendered", { ...IDLE, mapping: "failed", isOpen: true }, null],
    ["surrendered, and closed", { ...IDLE, mapping: "failed" }, "release"],
    ["expected", { ...STANDBY, ...claimAt("expected") }, null],
    ["asked to hold", { ...STANDBY, ...claimAt("sending") }, "hold"],
    ["holding", { ...TARGET, ...claimAt("sending") }, "acknowledge"],
    ["target before the rename", { ...TARGET, ...claimAt("sent") }, null],
    ["target after a takeover", { ...TARGET, ...claimAt("held"), owner: "b" }, null],
    ["target before the surrender", { ...TARGET, ...SWITCHED, isPeerPrimary: true }, null],
    ["target after the surrender", { ...TARGET, ...SWITCHED }, "take"],
    ["target that has never held", { ...STANDBY, ...SWITCHED }, null],
    ["overdue", { ...TARGET, ...SWITCHED, isOverdue: true }, "abandon"],
    ["held without a claim", TARGET, "abandon"],
    ["held against a claim", { ...TARGET, ...claimAt("wanted", "a") }, "abandon"],
    ["taken", { ...SOURCE, ...SWITCHED, self: "b" }, "withdraw"],
  ];
  for (const [name, view, step] of table) assert.equal(chooseStep(view), step, name);
});

Deno.test("an activation never takes a volume from its guest", () => {
  const table: readonly (readonly [Partial<VolumeView>, string | null])[] = [
    [{ isReached: false }, null],
    [{ isReached: false, owner: null }, null],
    [{ owner: "b" }, null],
    [{ isReached: false, owner: "b", isOwnerDead: true }, null],
    [{ isOpen: true }, "a process on a still has its former device open"],
    [SWITCHED, "its guest is arriving on b"],
    [{ isReached: false, owner: "b" }, "its guest belongs to b, whose copy is not connected"],
  ];
  for (const [change, why] of table) assert.equal(whyNotActivate({ ...IDLE, ...change }), why);
});

Deno.test("a migration skips only a volume that neither end uses", () => {
  assert.equal(needsHandover(SOURCE), true);
  assert.equal(needsHandover({ ...UNUSED, ...claimAt("expected") }), true);
  assert.equal(needsHandover({ ...UNUSED, ...claimAt("wanted") }), false);
  assert.equal(needsHandover(UNUSED), false);
});

Deno.test("only the writer advances a migration, in order, and with both copies current", () => {
  for (const [from, to] of [["expected", "sending"], ["held", "sent"]] as const) {
    for (const phase of PHASES) {
      const next = advanceMigration({ ...SOURCE, ...claimAt(phase) }, to, true);
      assert.deepEqual(next, phase === from ? claimAt(to).claim : null, `${phase} to ${to}`);
    }
    const ready = { ...SOURCE, ...claimAt(from) };
    assert.equal(advanceMigration(ready, to, false), null);
    for (const change of [{ claim: null }, { self: "b" }, { mapping: "failed" }] as const) {
      assert.equal(advanceMigration({ ...ready, ...change }, to, true), null);
    }
  }
});
