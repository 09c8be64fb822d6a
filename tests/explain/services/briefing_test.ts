/** The rules of a briefing. Its sentences for real clusters are in `tests/cli/screens/`. */
import assert from "node:assert/strict";
import { HELD } from "../../../mod/base/problem/running_faults.ts";
import {
  briefingOf,
  createTranslation,
  explainWarnings,
  isSerious,
  listServiceStates,
  listSituations,
  sentencesOf,
  warningsOf,
} from "../../../mod/explain/mod.ts";
import type { NodeStatus, ResourceStatus, StatusDocument } from "../../../mod/node/view.ts";
import { PROTECTED, withVerdict } from "../../api/fakes/verdicts.ts";

const WAIT = [{ proof: "wait", in_ms: 12_000 }] as const;

/** The status on nodeA, while `exec:web` waits for nodeB, which has been silent for 9 s. */
function duringFailover(host: Partial<NodeStatus> = {}): StatusDocument {
  const status = withVerdict({ ...PROTECTED, code: "ha.not-running", cause: "fence" }, "nodeB");
  const down = { state: "down", silent_ms: 9000, proofs: WAIT, ...host };
  return {
    ...status,
    nodes: status.nodes.map((node) => node.self ? node : { ...node, ...down }),
    resources: status.resources.map((each) => ({ ...each, state: "fence" })),
  };
}

function tell(status: StatusDocument): string[][] {
  return briefingOf(status).situations.map(sentencesOf);
}

function resource(id: string): ResourceStatus {
  return { id, state: "started", wanted: "started", node: "nodeA", reason: "", detail: "" };
}

Deno.test("the warnings that follow from one cause become one situation", () => {
  const status = duringFailover();
  assert.ok(warningsOf(status).length > 1);
  assert.deepEqual(tell(status), [[
    "web is moving to nodeA, because nodeB has not answered for 9 s.",
    "pentad starts it there in about 12 s, once it is certain that nodeB has stopped.",
  ]]);

  // A notification tells the cause once too, although it has seen the warnings at different times.
  const later = duringFailover({ silent_ms: 10_000 });
  const seen = [status, later].flatMap((each) => explainWarnings(warningsOf(each), each));
  assert.deepEqual(listSituations(seen), briefingOf(status).situations);
});

Deno.test("a warning with another cause is never hidden", () => {
  const [failover, ...others] = tell({ ...duringFailover(), low_space: ["nodeA"] });
  assert.match(failover?.[0] ?? "", /^web is moving/);
  assert.match(others.join(), /^The disk that holds nodeA's state directory has less than/);

  const failed = tell(duringFailover({ failed: "node.disk-full" }));
  assert.match(failed.join(), /nodeB has failed: .* its disk is full.*On nodeB: free up space/);
});

Deno.test("a death is to be confirmed only if waiting cannot prove it", () => {
  const offers = (status: StatusDocument) =>
    [tell(status), warningsOf(status)].map((each) => JSON.stringify(each).includes("confirm-dead"));
  assert.deepEqual(offers(duringFailover()), [false, false]);
  assert.deepEqual(offers(duringFailover({ proofs: [] })), [true, true]);
});

Deno.test("a dead host's last write to the shared disk does not raise the alarm of a cut network", () => {
  const isolated = (ms: number) => {
    const status = duringFailover({ state: "isolated", silent_ms: ms });
    const protection = { ...PROTECTED, code: "ha.protection-unknown", cause: "no-view" } as const;
    const resources = status.resources.map((each) => ({ ...each, state: "unknown", protection }));
    return tell({ ...status, quorate: false, resources }).join();
  };
  assert.equal(
    isolated(1100),
    "nodeB has not answered for 1 s.,pentad counts nodeB as down if it stays silent for 1 s.",
  );
  assert.match(isolated(100), /Repair the network to nodeB.*still writing its heartbeat/);
});

Deno.test("a service that cannot start elsewhere is not announced as moving", () => {
  const status = duringFailover();
  const protection = {
    ...PROTECTED,
    code: "ha.not-running",
    stranded: "nginx is missing",
  } as const;
  const resources = status.resources.map((each) => ({ ...each, protection }));
  const text = tell({ ...status, resources }).join();
  assert.doesNotMatch(text, /is moving/);
  assert.match(text, /no takeover, because nginx is missing/i);
});

Deno.test("the time of a failover is that of the service's own fence, if that is sooner", () => {
  const status = duringFailover({ own_proofs: [{ id: "exec:web", in_ms: 2000 }] });
  assert.match(tell(status).join(), /in about 2 s,/);
});

Deno.test("a service goes by its short name, unless another one has the same", () => {
  const ids = ["exec:web", "ip:web", "exec:mail", "vm:100", "exec:db", "ip:db"];
  const groups = [{ id: "group:shop", members: ["exec:db", "ip:db"] }];
  const services = listServiceStates({ resources: ids.map(resource), groups });
  assert.deepEqual(services.map(({ name }) => name).sort(), [
    "exec:web",
    "ip:web",
    "mail",
    "shop",
    "vm:100",
  ]);

  const translate = createTranslation(services);
  const table = [
    ["run pentad ha restart group:shop", "run pentad restart shop"],
    ["run pentad ha relocate exec:mail nodeB", "run pentad move mail nodeB"],
    ["see pentad ha logs ip:db", "see pentad logs ip:db"],
    ["run pentad ha set ip:web --state stopped", "run pentad ha set ip:web --state stopped"],
  ];
  for (const [released = "", everyday] of table) assert.equal(translate(released), everyday);
});

Deno.test("a removed host is not awaited: its death is confirmed, and then it is replaced", () => {
  const status = withVerdict({ ...PROTECTED, code: "ha.unprotected", cause: "single-node" });
  const disk = {
    name: "web",
    device: "/dev/drbd0",
    nodes: ["nodeA", "nodeB"],
    current: ["nodeA"],
    since: status.at,
    size_bytes: 1e9,
    writer: "nodeA",
    waits: false,
    work: null,
    faults: [],
  };
  const listSteps = (out: readonly string[], current = disk.current) => {
    const nodes = status.nodes.filter(({ self }) => self);
    const alone = { ...status, nodes, disks: [{ ...disk, current }], ha: { ...status.ha, out } };
    return briefingOf(alone).situations.flatMap(({ steps }) => steps);
  };

  assert.deepEqual(listSteps(["nodeB"]), [
    "Make sure that nodeB is off, and run pentad node confirm-dead nodeB --yes",
  ]);
  assert.deepEqual(listSteps([]), [
    "Install a new host with the name nodeB, and run pentad deploy nodeB --replace",
  ]);
  assert.doesNotMatch(listSteps([], []).join(), /--replace/, "that needs a current replica");
});

Deno.test("a witness that was lost before a new pair could reach it is to be replaced", () => {
  const status = withVerdict({ ...PROTECTED, code: "ha.unprotected", cause: "witness" });
  const tellWith = (state: "ok" | "failed") =>
    tell({
      ...status,
      votes: { present: 2, expected: 2, needed: 2 },
      witness: { places: [], votes: false, held: false, reached_by: [] },
      streams: status.streams.map((each) => each.name === "storage" ? { ...each, state } : each),
    });

  const [lost, ...others] = tellWith("failed");
  assert.equal(lost?.[0], "The witness does not answer.");
  assert.match(lost?.at(-1) ?? "", /run pentad witness set root@HOST$/);
  assert.deepEqual(others, []);
  assert.doesNotMatch(tellWith("ok").join(), /witness set/, "a new witness gets its vote soon");
});

Deno.test("a service that is down is serious, unless a failover is under way", () => {
  const judge = (status: StatusDocument, code: string) =>
    explainWarnings(warningsOf(status), status).filter((each) => each.code === code)
      .map((each) => [each.grade, isSerious(each)]);
  assert.deepEqual(judge(duringFailover(), "ha.fence"), [["warn", false]]);
  assert.deepEqual(judge(duringFailover({ proofs: [] }), "ha.fence"), [["warn", true]]);

  const outages: Record<string, Partial<ResourceStatus>> = {
    "ha.recovery": { state: "recovery" },
    "ha.waits": { state: "stopped" },
    "ha.held": { detail: HELD },
  };
  for (const [code, change] of Object.entries(outages)) {
    const resources = [{ ...resource("exec:web"), ...change }];
    const status = { ...withVerdict(PROTECTED, "nodeA"), resources };
    assert.deepEqual(judge(status, code), [["warn", true]], code);
  }
});
