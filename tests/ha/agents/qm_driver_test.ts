/** Proxmox VE's `qm` refuses to stop a locked machine: pentad stops it anyway. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { VmAction } from "../../../mod/ha/agents/action.ts";
import { QmDriver } from "../../../mod/ha/agents/vm/qm_driver.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import type { ProcessHealth, ProcessPort } from "../../../mod/host/ports.ts";

const ACTION: VmAction = { kind: "vm", vmid: 100, file: null, by: "qm", remarks: [] };
const SPEC = { id: resourceId("vm:100"), node: "nodeA", timeoutMs: null, action: ACTION };

/** A host whose machine runs until a command succeeds in stopping it; records what was tried. */
function host(state: string, ends: (command: readonly string[]) => boolean) {
  const tried: string[] = [];
  let runs = true;
  const processes = {
    places: { path: "/usr/bin", ocf: "" },
    operate(
      { command }: { readonly command: readonly string[] },
      done: (result: { status: number; failure: null; output: string }) => void,
    ) {
      if (command[1] === "status") {
        const words = runs ? `status: running\nqmpstatus: ${state}\n` : "status: stopped\n";
        return done({ status: 0, failure: null, output: words });
      }
      tried.push(command[0] === "qm" ? command.slice(1).join(" ") : "kill");
      if (ends(command)) runs = false;
      done({
        status: runs ? 255 : 0,
        failure: null,
        output: runs ? "VM is locked (backup)\n" : "",
      });
    },
    stop: (_id: string, _graceMs: number, done: (why: null) => void) => done(null),
    free: () => {},
  };
  return { tried, processes: processes as unknown as ProcessPort };
}

function stop(ends: (command: readonly string[]) => boolean): readonly string[] {
  const { tried, processes } = host("running", ends);
  let failure: Failure | null = null;
  new QmDriver(processes).stop(SPEC, 60_000, (why) => void (failure = why));
  return [...tried, ...(failure === null ? [] : ["failed"])];
}

const SHUTDOWN = "shutdown 100 --timeout 60 --forceStop 1";

Deno.test("QmDriver.stop() stops a machine that a backup has locked, and one that qm cannot stop", () => {
  assert.deepEqual(stop(() => true), [SHUTDOWN]);
  assert.deepEqual(stop((words) => words.includes("--skiplock")), [
    SHUTDOWN,
    `${SHUTDOWN} --skiplock 1`,
  ]);
  assert.deepEqual(stop((words) => words[0] === "/bin/sh"), [
    ...[SHUTDOWN, `${SHUTDOWN} --skiplock 1`, "kill"],
  ]);
  assert.equal(stop(() => false).at(-1), "failed");
});

Deno.test("QmDriver.start() blames pve-ha-manager only if qm reports the machine as down", () => {
  for (
    const [answers, words] of [[true, /pve-ha-manager/], [false, /qm status: .*timeout/]] as const
  ) {
    const ends: string[] = [];
    let looks = 0;
    const port: Partial<ProcessPort> = {
      places: { path: "/usr/bin", ocf: "" },
      hold: (_, done) => done(null),
      operate({ command }, done) {
        const isLate = command[1] === "status" && looks++ > 0 && !answers;
        done({
          status: isLate ? 255 : 0,
          failure: null,
          output: isLate ? "got timeout\n" : "status: stopped\n",
        });
      },
    };
    new QmDriver(port as ProcessPort).start(
      { ...SPEC, calledOff: () => false },
      (failure) => void ends.push(failure?.why ?? ""),
    );
    assert.match(ends.join(), words);
  }
});

Deno.test("QmDriver.monitor() treats a machine in prelaunch for a backup as running", () => {
  for (const [state, expected] of [["prelaunch", "running"], ["io-error", "failed"]] as const) {
    const healths: ProcessHealth[] = [];
    const { processes } = host(state, () => false);
    new QmDriver(processes).monitor(
      { ...SPEC, intervalMs: 10_000 },
      (found) => healths.push(found),
    );
    assert.deepEqual(healths.map((each) => each.state), [expected]);
  }
});

Deno.test("QmDriver.monitor() looks for the machine's process if qm does not respond", () => {
  for (const [found, expected] of [[0, "running"], [1, "failed"], [null, "running"]] as const) {
    const healths: ProcessHealth[] = [];
    const port: Partial<ProcessPort> = {
      places: { path: "/usr/bin", ocf: "" },
      operate: ({ command }, done) =>
        done({ status: command[0] === "qm" ? 255 : found, failure: null, output: "" }),
    };
    new QmDriver(port as ProcessPort).monitor(
      { ...SPEC, intervalMs: 10_000 },
      (health) => healths.push(health),
    );
    assert.deepEqual(healths.map(({ state }) => state), [expected]);
  }
});
