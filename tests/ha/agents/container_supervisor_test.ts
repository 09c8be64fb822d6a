/** Which containers of a protected compose project pentad restarts, and when the project fails. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import type { StoredProject } from "../../../mod/ha/agents/container/container.ts";
import { type Container, Engine } from "../../../mod/ha/agents/container/engine.ts";
import {
  CRASHES_MAX,
  judge,
  Supervisor,
  WARM_UP_MS,
} from "../../../mod/ha/agents/container/supervisor.ts";
import type { OperationResult, ProcessPort } from "../../../mod/host/ports.ts";

function container(policy: string, more: Partial<Container> = {}): Container {
  return {
    name: "web",
    running: true,
    exitCode: 0,
    health: "",
    restart: "no",
    image: "",
    isOwn: false,
    volumes: [],
    labels: { "pentad.restart": policy },
    ...more,
  };
}

function exited(policy: string, exitCode: number): Container {
  return container(policy, { running: false, exitCode });
}

/** What happens at the last of several checks. */
function outcome(checks: readonly Container[], intervalMs = 10_000): string {
  const { fault, restarts } = checks.reduce(
    ({ pasts }, each) => judge([each], pasts, intervalMs),
    judge([], new Map(), 0),
  );
  return fault ?? (restarts.length > 0 ? "restart" : "nothing");
}

Deno.test("a container is restarted as its compose file asks", () => {
  const crashes = (count: number) => Array<Container>(count).fill(exited("always", 1));
  const [sick, well] = ["unhealthy", "healthy"].map((health) => container("no", { health }));
  assert.ok(sick && well);
  const cases: readonly (readonly [readonly Container[], RegExp])[] = [
    [[exited("always", 0)], /^restart/],
    [[exited("on-failure", 1)], /^restart/],
    [[exited("on-failure", 0)], /^nothing/],
    [[exited("no", 0)], /^nothing/],
    [[exited("no", 1)], /"web" exited with 1/],
    [crashes(CRASHES_MAX), /keeps exiting with 1/],
    [[...crashes(CRASHES_MAX - 1), container("always"), ...crashes(1)], /^restart/],
    [[sick], /^nothing/],
    [[well, sick], /health check/],
    [[container("no", { labels: {} })], /not created by pentad/],
    [[container("no", { labels: { "com.docker.compose.oneoff": "True" } })], /^nothing/],
    [[container("no", { restart: "always" })], /restart policy "always"/],
    [[container("no", { labels: { "pentad.restart": "no", "pentad.containers": "2" } })], /1 of 2/],
  ];
  for (const [checks, wanted] of cases) assert.match(outcome(checks), wanted);
  assert.match(outcome([sick], WARM_UP_MS), /health check/);
});

Deno.test("a restart never overlaps with a stop", () => {
  const asked: ((result: OperationResult) => void)[] = [];
  const processes = {
    places: { path: "" },
    note: () => "",
    renew: () => {},
    operate: (_: unknown, done: (result: OperationResult) => void) => asked.push(done),
  } as unknown as ProcessPort;
  const supervisor = new Supervisor(processes, new Engine(processes));
  const id = resourceId("container:shop");
  const runs: StoredProject = {
    compose: "",
    store: "",
    engine: "docker",
    images: [],
    hostFiles: [],
  };
  const action = { kind: "container", name: "shop", runs, monitor: null } as const;
  const watch = () =>
    supervisor.watch({ id, node: "a", action, timeoutMs: null, intervalMs: 1 }, runs);
  const crashed = [exited("always", 1)];

  const [beforeStop, beforeNextRun] = [watch(), watch()];
  watch()(crashed, () => {});
  const ends: boolean[] = [];
  supervisor.end(id, (isSettled) => ends.push(isSettled));
  assert.deepEqual([asked.length, ends], [1, []]);
  asked[0]?.({ status: null, failure: { absent: false, why: "too slow" }, output: "" });
  assert.deepEqual(ends, [false]);
  beforeStop(crashed, () => {});
  supervisor.adopt(id);
  beforeNextRun(crashed, () => {});
  assert.equal(asked.length, 1);
});
