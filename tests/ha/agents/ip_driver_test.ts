/** What the address driver concludes from the host's reports about addresses. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { UNCHECKED } from "../../../mod/base/problem/running_faults.ts";
import { NOT_FOUND, printNote } from "../../../mod/ha/agents/agent_driver.ts";
import { IpDriver, type IpPorts } from "../../../mod/ha/agents/ip/ip_driver.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import type {
  AddressPort,
  AddressState,
  ClockPort,
  ProcessHealth,
  ProcessPort,
} from "../../../mod/host/ports.ts";
import { checkProvider, readProvider } from "../../../mod/ha/agents/ip/provider.ts";

const ACTION = {
  kind: "ip",
  address: "192.0.2.7",
  prefix: 24,
  interface: "eth0",
  probe: false,
} as const;
const SPEC = { id: resourceId("ip:web"), node: "nodeA", action: ACTION, timeoutMs: null };
const UNKNOWN: AddressState = { present: null, why: "too many open files" };

/** A host with the given record of the resource, and the given knowledge of its address. */
function hostWith(
  note: string | null,
  state: AddressState,
  more: Partial<ProcessPort> = {},
): IpDriver {
  const process: Partial<ProcessPort> = { note: () => note, ...more };
  const address: Partial<AddressPort> = {
    find: () => null,
    look: () => state,
    link: () => "down",
    watch: () => () => {},
    announce() {},
  };
  const clock: Partial<ClockPort> = { now: () => 0 as never, timer: () => ({ set() {} }) as never };
  return new IpDriver({ process, address, clock } as IpPorts);
}

Deno.test("an address counts as gone only if the host confirms it", () => {
  const note = printNote(SPEC);
  const table: [string | null, AddressState, ProcessHealth["state"], boolean][] = [
    [null, true, "stopped", true],
    [note, true, "running", true],
    [note, { present: false, why: "it is not there" }, "failed", true],
    [note, { present: true, why: "the link is down" }, "failed", true],
    [note, UNKNOWN, "running", false],
    ["", { present: false, why: "it is not there" }, "running", false],
  ];
  for (const [held, state, expected, isChecked] of table) {
    const healths: ProcessHealth[] = [];
    hostWith(held, state).monitor(SPEC, (health) => void healths.push(health));
    const [health] = healths;
    const told = JSON.stringify([held, state, health]);
    assert.equal(health?.state, expected, told);
    assert.equal(JSON.stringify(health).includes(UNCHECKED), !isChecked, told);
  }
});

Deno.test("no address is added while the host cannot tell whether it already exists", () => {
  const ends: (Failure | null)[] = [];
  const done = (failure: Failure | null) => void ends.push(failure);
  hostWith(null, UNKNOWN).start({ ...SPEC, calledOff: () => false }, done);
  assert.deepEqual(ends, [{ why: "too many open files", scope: "once" }]);
});

Deno.test("an address is taken over only where it is known to exist", () => {
  const table: [AddressState, string][] = [
    [true, "taken"],
    [{ present: true, why: "the link is down" }, "taken"],
    [{ present: false, why: "it is not there" }, NOT_FOUND],
    [UNKNOWN, "too many open files"],
  ];
  for (const [state, expected] of table) {
    const held: string[] = [];
    const process: Partial<ProcessPort> = {
      hold: ({ undo }, done) => (held.push(JSON.stringify(undo)), done(null)),
      made() {},
    };
    let end = "";
    hostWith(null, state, process).find({ ...SPEC, calledOff: () => false }, (failure) => {
      end = failure?.why ?? "taken";
    });
    assert.equal(end, expected);
    assert.equal(held.length, expected === "taken" ? 1 : 0);
    if (held[0] !== undefined) assert.match(held[0], /"address":"192.0.2.7"/);
  }
});

Deno.test("an OCF agent is a ready provider if its probe knows where the address is", () => {
  const provider = readProvider("ocf:site:route name='a b'");
  assert.ok(typeof provider !== "string");
  const failures: (string | null)[] = [];
  for (const status of [0, 7, 1]) {
    const process: Partial<ProcessPort> = {
      places: { ocf: "/ocf", path: "/bin" },
      operate({ command, environment }, done) {
        assert.deepEqual(command, ["/ocf/resource.d/site/route", "monitor"]);
        assert.equal(environment.OCF_RESKEY_name, "a b");
        done({ status, failure: null, output: "" });
      },
    };
    const target = { ...SPEC, address: ACTION.address, provider };
    checkProvider(process as ProcessPort, target, (failure) => failures.push(failure));
  }
  assert.deepEqual(failures, [null, null, "monitor exited with 1"]);
});
