/** What a node reports about a container that does not run on it, for each answer of its engine. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { DOUBTFUL, NOT_FOUND, UNABLE } from "../../../mod/ha/agents/agent_driver.ts";
import type { ContainerAction } from "../../../mod/ha/agents/container/container.ts";
import { ContainerDriver } from "../../../mod/ha/agents/container/container_driver.ts";
import { ENGINE_SCRIPT, STATUS } from "../../../mod/ha/agents/container/engine.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import type { Operation, OperationResult, ProcessPort } from "../../../mod/host/ports.ts";

type Runs = ContainerAction["runs"];

const TOO_SLOW = "it did not finish in 20000 ms";
const TIMEOUT: OperationResult = {
  status: null,
  failure: { absent: false, why: TOO_SLOW },
  output: "",
};
const SINGLE: Runs = {
  image: `localhost/shop@sha256:${"0".repeat(64)}`,
  options: [],
  paths: ["/srv/shop"],
  ports: [],
  command: [],
};
const STORED: Runs = {
  compose: "/srv/store/current/compose.json",
  store: "/srv/store",
  engine: "podman",
  images: [],
  hostFiles: [],
};

function exited(status: number, output = ""): OperationResult {
  return { status, failure: null, output };
}

/** Returns how the driver's call ends; each verb of the engine succeeds unless `answers` names it. */
function ask(
  call: "find" | "start",
  runs: Runs,
  answers: Readonly<Record<string, OperationResult>>,
): Failure | null | undefined {
  const processes = {
    places: { path: "" },
    operate({ command }: Operation, done: (result: OperationResult) => void) {
      done(answers[command[command.indexOf(ENGINE_SCRIPT) + 1] ?? ""] ?? exited(0));
    },
  } as unknown as ProcessPort;
  const action = { kind: "container", name: "shop", runs, monitor: null } as const;
  const id = resourceId("container:shop");
  const spec = { id, node: "a", action, timeoutMs: null, calledOff: () => false };

  let outcome: Failure | null | undefined;
  new ContainerDriver(processes)[call](spec, (failure) => outcome = failure);
  return outcome;
}

Deno.test("only an answer of the engine rules a node out; a timeout leaves a doubt", () => {
  const noCompose = "no compose program is installed for podman";
  const cases: readonly (readonly [Runs, Record<string, OperationResult>, string])[] = [
    [STORED, {}, NOT_FOUND],
    [STORED, { check: exited(STATUS.absent, noCompose) }, `${UNABLE}${noCompose}`],
    [STORED, { check: TIMEOUT }, `${DOUBTFUL}compose: ${TOO_SLOW}`],
    [SINGLE, {}, NOT_FOUND],
    [SINGLE, { image: exited(1) }, `${UNABLE}its image is not in any registry`],
    [SINGLE, { image: TIMEOUT }, `${DOUBTFUL}the search for its image: ${TOO_SLOW}`],
    [SINGLE, { free: TIMEOUT }, `${DOUBTFUL}paths: ${TOO_SLOW}`],
  ];
  for (const [runs, answers, wanted] of cases) {
    assert.equal(ask("find", runs, answers)?.why.slice(0, wanted.length), wanted);
  }
});

Deno.test("an engine that cannot list its containers says nothing about where one runs", () => {
  assert.match(ask("find", STORED, { list: TIMEOUT })?.why ?? "", /^the container engine is not/);
});

Deno.test("a start may be repeated on its node if the search for its image has timed out", () => {
  assert.deepEqual(ask("start", SINGLE, { image: TIMEOUT }), {
    why: `the search for its image: ${TOO_SLOW}`,
    scope: "once",
  });
  assert.deepEqual(ask("start", SINGLE, { image: exited(1) }), {
    why: "its image is not on this node",
    scope: "node",
  });
});
