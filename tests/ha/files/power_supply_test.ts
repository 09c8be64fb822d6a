/**
 * What nodes report about their power supplies, and when the whole cluster is about to lose power.
 */
import assert from "node:assert/strict";
import { nodeId } from "../../../mod/base/id.ts";
import {
  batteriesOf,
  lastBattery,
  parsePower,
  type PoweredMember,
  withPower,
} from "../../../mod/ha/files/power_supply.ts";

const [OLD, NEW] = ["00000000000000aa", "00000000000000bb"];

function member(id: number, more: Partial<PoweredMember> = {}): PoweredMember {
  return { id: nodeId(id), name: `n${id}`, isOnline: true, boot: OLD, ...more };
}

const OFF = { isOnline: false };

for (
  const [title, text, members, expected] of [
    ["nobody reports anything", "", [member(1), member(2)], null],
    ["both on battery, none low", "n1 battery BOOT\nn2 battery BOOT", [member(1), member(2)], null],
    ["one low, the other on mains", "n1 low BOOT", [member(1), member(2)], null],
    ["one low, the other on battery", "n1 low BOOT\nn2 battery BOOT", [member(1), member(2)], "n1"],
    [
      "the low one is off already",
      "n1 low BOOT\nn2 battery BOOT",
      [member(1, OFF), member(2)],
      "n1",
    ],
    ["one low, a third one is off", "n1 low BOOT\nn2 battery BOOT", [
      ...[member(1), member(2), member(3, OFF)],
    ], "n1"],
    ["the power is back at one", "n1 low BOOT", [member(1, OFF), member(2)], null],
    ["one has started again", "n1 low BOOT\nn2 battery BOOT", [
      ...[member(1, { boot: NEW }), member(2)],
    ], null],
    ["a line is garbage", "n1 low\nn2 battery BOOT\r\n\x00", [member(1), member(2)], null],
  ] as const
) {
  Deno.test(`all resources stop ${expected === null ? "not " : ""}if ${title}`, () => {
    assert.equal(lastBattery(parsePower(text.replaceAll("BOOT", OLD)), members), expected);
  });
}

Deno.test("withPower() keeps the other nodes' reports, and drops stale ones", () => {
  const members = [member(1), member(2), member(3, { boot: NEW })];
  const text = `n2 battery ${OLD}\nn3 low ${OLD}\nformer low ${OLD}\n`;
  const next = withPower(text, members, { name: "n1", battery: "low" });
  assert.equal(next, `n1 low ${OLD}\nn2 battery ${OLD}\n`);
  assert.equal(withPower(next, members, { name: "n1", battery: null }), `n2 battery ${OLD}\n`);
  assert.deepEqual([...batteriesOf(parsePower(next), members)], [[1, "low"], [2, "battery"]]);
});
