/** A process that waits for its operation is under the lease from the moment at which it may act. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { after } from "../../../mod/base/time.ts";
import { runOperation } from "../../../mod/host/linux/process/agent_operation.ts";
import { ControlGroups } from "../../../mod/host/linux/process/cgroup.ts";
import { PreloadedProcesses } from "../../../mod/host/linux/process/preloaded.ts";
import { ProcessHunt } from "../../../mod/host/linux/process/process_tracker.ts";
import type { OperationResult } from "../../../mod/host/process_port.ts";
import { isSkipped } from "../../support/skip.ts";
import { commands, gone, LinuxProcessWorld } from "../process_world.ts";

const LONG_MS = 600_000;
const START = {
  id: resourceId("server:office"),
  role: "start",
  command: ["echo", "not preloaded"],
  environment: {},
  timeoutMs: LONG_MS,
  output: "all",
} as const;

const probe = ControlGroups.of(`test-${crypto.randomUUID()}`, "resource");
probe?.remove();
const ignore = isSkipped("preloaded processes", probe === null ? "no control groups" : null);

function test(name: string, story: (world: LinuxProcessWorld) => Promise<void>): void {
  Deno.test({ name, ignore, sanitizeOps: false, sanitizeResources: false }, async () => {
    const world = new LinuxProcessWorld();
    try {
      await story(world);
    } finally {
      await world.close();
    }
  });
}

/** This waiter runs the request as a script. */
function describeWaiter({ token }: LinuxProcessWorld) {
  return { ...START, waiter: ["sh", "-s", `waits-${token}`] };
}

function makeOwner({ token, folder }: LinuxProcessWorld) {
  const hunt = new ProcessHunt("resource", token);
  return { token, logs: folder, hunt, preloaded: new PreloadedProcesses() };
}

test("a preloaded process gets its request in the operation's control group", async (world) => {
  const owner = makeOwner(world);
  owner.preloaded.add(describeWaiter(world), owner);
  const request = "cat /proc/$$/cgroup; exit 3";
  const { status, output } = await runOperation({ ...START, request }, owner);
  assert.equal(status, 3);
  assert.match(output, /\/resource\/server:office$/m);
});

test("a preloaded process gets no request if the lease ends while it joins", async (world) => {
  const owner = makeOwner(world);
  owner.preloaded.add(describeWaiter(world), owner);
  let asked = 0;
  const refusal = () => asked++ === 0 ? null : "The lease is not held";
  const { status } = await runOperation({ ...START, request: "exit 0" }, { ...owner, refusal });
  assert.equal(status, null);
});

test("only the expected command uses a preloaded process, and none after a dismissal", async (world) => {
  const owner = makeOwner(world);
  const dismiss = owner.preloaded.add(describeWaiter(world), owner);
  const other = await runOperation({ ...START, command: ["echo", "other"] }, owner);
  assert.equal(other.output, "other\n");

  const [waiter] = await commands(`waits-${world.token}`, 1);
  dismiss();
  await gone(waiter ?? assert.fail());
  assert.equal((await runOperation(START, owner)).output, "not preloaded\n");
});

test("the kill of all resources ends a preloaded process that has begun", async (world) => {
  const port = world.port();
  port.guardUntil(after(world.now(), LONG_MS));
  const held = { id: START.id, undo: [], note: "" };
  assert.equal(await new Promise((done) => port.hold(held, done)), null);
  port.preload(describeWaiter(world));

  const request = `exec sh -c 'sleep 1000; :' begun-${world.token}`;
  const result = new Promise<OperationResult>((done) => port.operate({ ...START, request }, done));
  await commands(`begun-${world.token}`, 1);
  await new Promise((done) => port.killAll(done));
  assert.match((await result).failure?.why ?? "", /SIGKILL/);
});
