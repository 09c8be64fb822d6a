/** Which node resizes a disk, and with which of DRBD's options. */
import assert from "node:assert/strict";
import { UNEVENTFUL } from "../../../mod/base/cluster/replicated_disk.ts";
import { chooseResize } from "../../../mod/storage/mod.ts";

/** The current copies, what holds on the node `a`, the device of `b`, and the outcome. */
const CASES = [
  ["ab", "disk primary connected", 0, "together"],
  ["a", "disk primary", 0, ""],
  ["a", "disk primary copying", 204, "reconnect"],
  ["a", "disk primary copying", 104, ""],
  ["a", "disk primary", 204, ""],
  ["ab", "primary connected", 0, "together clean"],
  ["ab", "primary connected thick", 0, "together"],
  ["ab", "follower connected", 204, ""],
  ["ab", "primary", 204, ""],
  ["", "primary", 204, ""],
  ["a", "primary", 0, "alone forced clean"],
  ["a", "thick", 0, "alone forced"],
  ["a", "primary frozen", 0, ""],
  ["a", "follower connected", 0, ""],
  ["b", "", 204, "behind forced clean"],
  ["b", "", 202, "behind"],
  ["b", "", 104, ""],
  ["b", "primary", 204, ""],
] as const;

Deno.test("a current copy is resized with its peer or by force, and an old one never outgrows it", () => {
  for (const [current, words, offered, expected] of CASES) {
    const disk = {
      ...UNEVENTFUL,
      nodes: ["a", "b"],
      devices: {},
      minor: 200,
      port: 5420,
      at: 0,
      isNew: false,
      size: 200,
      current: [...current],
      offered: { a: 204, b: offered },
      formerPools: { b: "pve/data", ...!words.includes("thick") && { a: "pve/data" } },
    };
    const state = {
      isPrimary: words.includes("primary"),
      isPeerPrimary: words.includes("follower"),
      isConnected: words.includes("connected"),
      isReached: /connected|copying/.test(words),
      peer: words.includes("copying") ? "Inconsistent" : "UpToDate",
      isFrozen: words.includes("frozen"),
    };
    const copy = { self: "a", isVolume: !words.includes("disk"), deviceBytes: 204, state };
    const { mode, isForced, isClean } = chooseResize(disk, copy) ?? {};
    const outcome = [mode, isForced && "forced", isClean && "clean"].filter(Boolean).join(" ");
    assert.equal(outcome, expected, `${current}: ${words}`);
  }
});
