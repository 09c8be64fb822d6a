/** What the OCF driver remembers, with agents whose answers the test chooses. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import { OcfDriver } from "../../../mod/ha/agents/ocf/ocf_driver.ts";
import type { OcfAction } from "../../../mod/ha/agents/action.ts";
import type { ProcessHealth, ProcessPort } from "../../../mod/host/ports.ts";

const METADATA = '<resource-agent name="One"><actions><action name="start"/>' +
  '<action name="stop"/><action name="monitor"/></actions></resource-agent>';
const INSTALLED = { start: 0, monitor: 0, stop: 0 };
const MISSING = { start: 5, monitor: 5, stop: 5 };

Deno.test("a resource started by hand after a refused start is not reported as stopped once its agent is gone", () => {
  let statuses: Readonly<Record<string, number>> = MISSING;
  const port: Partial<ProcessPort> = {
    places: { path: "/bin", ocf: "/ocf" } as ProcessPort["places"],
    hold: (_, done) => done(null),
    made: () => {},
    free: () => {},
    stop: (_id, _graceMs, done) => done(null, false),
    operate: ({ command }, done) => {
      const status = statuses[command.at(-1) ?? ""] ?? 0;
      done({ status, failure: null, output: METADATA });
    },
  };
  const driver = new OcfDriver(port as ProcessPort);
  const action = {
    kind: "ocf",
    provider: "test",
    type: "One",
    parameters: {},
    checkLevel: 0,
  } as const;
  const spec = { id: resourceId("ocf:one"), action, timeoutMs: null, node: "nodeA" };
  const starting = { ...spec, calledOff: () => false };
  const ends: (Failure | null)[] = [];
  const note = (failure: Failure | null) => void ends.push(failure);
  driver.start(starting, note);
  driver.stop(spec, null, note);
  statuses = INSTALLED;
  driver.find(starting, note);
  statuses = MISSING;
  driver.stop(spec, null, note);
  assert.deepEqual(ends.map((failure) => failure === null), [false, true, true, false]);
});

Deno.test("an agent that cannot be run does not fail its resource, but one that times out does", () => {
  for (
    const [failure, expected] of [
      [{ absent: false, unstarted: true, why: "Cannot allocate memory" }, "running"],
      [{ absent: true, unstarted: true, why: "there is none" }, "running"],
      [{ absent: false, why: "it did not finish in 20000 ms" }, "failed"],
    ] as const
  ) {
    const port: Partial<ProcessPort> = {
      places: { path: "/bin", ocf: "/ocf" } as ProcessPort["places"],
      operate: (_, done) => done({ status: null, failure, output: "" }),
    };
    const action = { kind: "ocf", provider: "test", type: "One", parameters: {}, checkLevel: 0 };
    const spec = { id: resourceId("ocf:one"), action, timeoutMs: null, node: "nodeA" } as const;
    const healths: ProcessHealth[] = [];
    new OcfDriver(port as ProcessPort).monitor(
      { ...spec, action: action as OcfAction, intervalMs: 10_000 },
      (health) => healths.push(health),
    );
    assert.deepEqual(healths.map(({ state }) => state), [expected]);
  }
});
