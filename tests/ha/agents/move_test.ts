/** Which programs the drivers start while the clients of a moving service wait. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { type DriverPorts, endCommands } from "../../../mod/ha/agents/agent_driver.ts";
import { readServer } from "../../../mod/ha/agents/server/server.ts";
import { ServerDriver } from "../../../mod/ha/agents/server/server_driver.ts";
import { SystemdDriver } from "../../../mod/ha/agents/systemd/systemd_driver.ts";
import { findKilledUnit } from "../../../mod/host/linux/process/cleanup_steps.ts";
import type { ProcessPort } from "../../../mod/host/process_port.ts";
import { HandClock } from "../../config/channels.ts";

const PLACES = { ocf: "", path: "" };
const UNIT = {
  id: resourceId("systemd:web"),
  node: "nodeA",
  action: { kind: "systemd", unit: "web.service" },
  timeoutMs: null,
  calledOff: () => false,
} as const;

/** Prepares a unit in one state, and returns what its start then does in another. */
function startPrepared(before: string, then: string, isCalledOff = false): string[] {
  const steps: string[] = [];
  let fileState = before;
  const process: Partial<ProcessPort> = {
    places: PLACES,
    hold: (_, done) => done(null),
    operate({ role }, done) {
      steps.push(role);
      const output = `LoadState=loaded\nActiveState=inactive\nUnitFileState=${fileState}\n`;
      done({ status: 0, failure: null, output });
    },
  };
  const driver = new SystemdDriver(process as ProcessPort);
  const end = driver.prepare(UNIT);
  if (isCalledOff) end();

  fileState = then;
  steps.length = 0;
  driver.start(UNIT, (failure) => steps.push(failure ? "refused" : "started"));
  return steps;
}

Deno.test("a unit that was in order when its move began starts without another check", () => {
  assert.deepEqual(startPrepared("disabled", "disabled"), ["start", "started"]);
  assert.deepEqual(startPrepared("enabled", "enabled"), ["look", "refused"]);
  assert.deepEqual(startPrepared("enabled", "disabled"), ["look", "start", "started"]);
  assert.deepEqual(startPrepared("disabled", "enabled", true), ["look", "refused"]);
});

Deno.test("a stop searches for processes unless their control group is known to be empty", () => {
  for (const isIdle of [true, false, undefined]) {
    const steps: string[] = [];
    const process: Partial<ProcessPort> = {
      stop: (_id, _graceMs, done) => (steps.push("search"), done(null, false)),
      free: () => steps.push("free"),
    };
    if (isIdle !== undefined) process.isIdle = () => isIdle;
    endCommands(process as ProcessPort, UNIT.id, () => {});
    assert.deepEqual(steps, isIdle ? ["free"] : ["search", "free"]);
  }
});

/** Stops a server whose `systemctl stop` exits with `status`. The caller ends the cleanup. */
function stopServer(status: number) {
  const action = readServer("office", new Map([["address", "192.0.2.10"]]));
  assert.ok(typeof action !== "string");
  const seen = { killsUnit: true, isDone: false, endCleanup: (_why: null) => {} };
  const process: Partial<ProcessPort> = {
    places: PLACES,
    note: () => "",
    isIdle: () => true,
    free: () => {},
    amend: ({ undo }) => seen.killsUnit = undo.some((step) => findKilledUnit(step) !== null),
    undo: (_, done) => seen.endCleanup = done,
    operate: (_, done) => done({ status, failure: null, output: "" }),
  };
  const ports = { process, address: {}, clock: new HandClock() } as unknown as DriverPorts;
  const spec = { id: resourceId("server:office"), node: "nodeA", action, timeoutMs: null };
  new ServerDriver(ports).stop(spec, 60_000, () => seen.isDone = true);
  return seen;
}

Deno.test("a server that has shut down is not killed, and has stopped only after its cleanup", () => {
  const ended = stopServer(0);
  assert.deepEqual([ended.killsUnit, ended.isDone], [false, false]);
  ended.endCleanup(null);
  assert.equal(ended.isDone, true);

  const running = stopServer(1);
  assert.deepEqual([running.killsUnit, running.isDone], [true, false]);
});
