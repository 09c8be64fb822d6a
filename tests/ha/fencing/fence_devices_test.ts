/** The file of fence devices, and the answers of fence agents. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import type { OperationResult } from "../../../mod/host/ports.ts";
import { answerOf, callOf } from "../../../mod/ha/fencing/agent_interface.ts";
import { type FenceDevice, levelsOf, readDevices } from "../../../mod/ha/fencing/devices.ts";
import { type FenceDeviceView, fenceProofMs } from "../../../mod/ha/fencing/view.ts";

const BOARD = `fence: nodeB
	node nodeB
	agent fence_ipmilan
	params ip=10.0.0.2 username=admin password='top secret'
`;

function read(text: string) {
  return readDevices(encodeText(text));
}

function only(text: string): FenceDevice {
  const { all: [device], faults } = read(text);
  assert.deepEqual(faults, []);
  assert.ok(device);
  return device;
}

Deno.test("a device is read with its parameters, which its agent receives on standard input", () => {
  const device = only(BOARD);
  assert.deepEqual([device.level, device.timeoutMs, device.member], [1, 20_000, null]);
  const { agent, input } = callOf(device, "off");
  assert.equal(agent, "fence_ipmilan");
  assert.equal(input, "ip=10.0.0.2\nusername=admin\npassword=top secret\naction=off\n");
});

const FAULTY: readonly (readonly [string, string])[] = [
  ["a line that is none", "secret\n"],
  ["a line of a section that is none", `${BOARD}\tpass:word top\n`],
  ["a word that is no parameter", BOARD.replace("ip=", "ip ")],
  ["an open quote", BOARD.replace("secret'", "secret")],
  ["an action", BOARD.replace("username", "action")],
  ["a level that is none", `${BOARD}\tlevel 0\n`],
  ["a time that is none", `${BOARD}\ttimeout 1000\n`],
  ["an unknown property", `${BOARD}\tlvl 2\n`],
  ["a path for an agent", BOARD.replace("fence_ipmilan", "/tmp/fence_ipmilan")],
  ["no node", BOARD.replace("\tnode nodeB\n", "")],
  ["two devices of one name", `${BOARD}${BOARD}`],
  ["another kind", BOARD.replace("fence:", "exec:")],
];

for (const [what, text] of FAULTY) {
  Deno.test(`a file with ${what} yields no device, and reveals no secret`, () => {
    const { all, faults } = read(`${BOARD.replace("fence: nodeB", "fence: other")}\n${text}`);
    assert.deepEqual(all, []);
    assert.ok(faults.length > 0);
    assert.doesNotMatch(JSON.stringify(faults), /secret|top/);
  });
}

Deno.test("readDevices() never throws, and returns no device from a file with errors", async () => {
  const line = fc.constantFrom(...BOARD.split("\n"), "level 2", "\tlevel 2", "", "fence: x", "\0");
  await fc.assert(fc.property(fc.array(fc.oneof(line, fc.string())), (lines) => {
    const { all, faults } = read(lines.join("\n"));
    assert.ok(all.length === 0 || faults.length === 0);
  }));
  assert.deepEqual(readDevices(null).all, []);
  assert.ok(readDevices(new Uint8Array([0x66, 0xff, 0x0a])).faults.length > 0);
});

Deno.test("devices are grouped by level, excluding those of another member with the same name", () => {
  const of = (name: string, more: string) =>
    `fence: ${name}\n\tnode nodeB\n\tagent fence_apc\n\tparams plug=1\n${more}`;
  const devices = read([of("b", "\tlevel 2\n"), of("c", "\tlevel 2\n"), of("a", "")].join("\n"));
  const names = (member: { id: ReturnType<typeof nodeId>; name: string }) =>
    levelsOf(devices, member).map((level) => level.map(({ name }) => name));
  assert.deepEqual(names({ id: nodeId(2), name: "nodeB" }), [["a"], ["b", "c"]]);
  assert.deepEqual(names({ id: nodeId(2), name: "nodeC" }), []);
  const bound = read(of("a", "\tmember 2\n"));
  assert.equal(levelsOf(bound, { id: nodeId(2), name: "nodeB" }).length, 1);
  assert.equal(levelsOf(bound, { id: nodeId(3), name: "nodeB" }).length, 0);
});

function ended(status: number, output = ""): OperationResult {
  return { status, failure: null, output };
}

Deno.test("answerOf(): only status 2 means that a host is off", () => {
  const device = only(BOARD);
  const state = (action: "off" | "on" | "status", result: OperationResult) =>
    answerOf(device, action, result).state;
  assert.equal(state("status", ended(2)), "off");
  assert.equal(state("status", ended(0)), "on");
  assert.equal(state("status", ended(1)), "failed");
  assert.equal(state("off", ended(0)), "done");
  assert.equal(state("off", ended(2)), "failed");
  const late = { status: null, failure: { absent: false, why: "it did not end" }, output: "" };
  assert.equal(state("status", late), "failed");
});

Deno.test("answerOf() quotes an agent's last output, on one line and without secrets", () => {
  const output = `DEBUG\n2026 Failed:\u001b[31m login "top secret" ${"x".repeat(1000)}\n\n`;
  const { why } = answerOf(only(BOARD), "status", ended(1, output));
  assert.match(why, /^fence_ipmilan exited with 1: 2026 Failed: \[31m login "•••" x+…$/);
  assert.ok(why.length < 300);
});

Deno.test("answerOf() masks a secret that shares a prefix with another one", () => {
  const params = "passwd=admin snmp_priv_passwd=admin2026 community=min20";
  const device = only(BOARD.replace(/params .*/, `params ${params}`));
  const { why } = answerOf(device, "status", ended(1, "no login with admin2026, admin or min20"));
  assert.match(why, /: no login with •••, ••• or •••$/);
});

Deno.test("fenceProofMs() counts the first level whose devices all respond", () => {
  const device = (about: Partial<FenceDeviceView>): FenceDeviceView => ({
    ...{ name: "a", node: "nodeB", agent: "fence_apc", level: 1, state: "on", why: "", at: null },
    ...{ tookMs: 400, ...about },
  });
  assert.equal(fenceProofMs([], "nodeB"), null);
  assert.equal(fenceProofMs([device({})], "nodeA"), null);
  assert.equal(fenceProofMs([device({})], "nodeB"), 1200);
  assert.equal(fenceProofMs([device({ state: "failed" })], "nodeB"), null);
  const second = [device({ level: 2 }), device({ level: 2, tookMs: 700 })];
  assert.equal(fenceProofMs([device({ state: "failed" }), ...second], "nodeB"), 2100);
});
