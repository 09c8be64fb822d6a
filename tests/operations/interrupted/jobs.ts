/** The rows of `job run` and `job remove`. */
import { parseJobRecord } from "../../../mod/base/jobs/runs.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { withProtected } from "./protect.ts";
import type { Row } from "./row.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { setNode } from "./manager.ts";

const RECORD = "ha/jobs/certbot.timer";
const ENTRY = { key: "timer", schedule: "daily", claimedUntil: 0 };
const IDLE = JSON.stringify({ entries: [ENTRY] });
const RUNNING = JSON.stringify({
  entries: [{ ...ENTRY, run: { node: "nodeA", startedAt: 0, cause: "due" } }],
});

function prepare(node: FakeNode): void {
  withProtected(node);
  for (const name of ["nodeA", "nodeB"]) setNode(node, name, { version: "0.4.0" });
  const [plan] = JSON.parse(node.text("ha/protected.json"));
  plan.request.jobs = ["certbot.timer"];
  node.put("ha/protected.json", JSON.stringify([plan]));
  node.put(RECORD, IDLE);
}

/** Sets up a protected nginx on nodeA, with a job that is running. */
export function withRunningJob(node: FakeNode): void {
  prepare(node);
  node.put(RECORD, RUNNING);

  const name = "certbot.timer";
  const entries = [{ schedule: "daily", running_since: node.document.at, last: null }];
  node.document = {
    ...node.document,
    jobs: [{ name, source: name, service: "nginx", node: "nodeA", fault: null, entries }],
    services: [{
      name: "nginx",
      resource: "group:nginx",
      members: ["systemd:nginx"],
      directories: [],
      inspected_by: [],
      findings: [],
    }],
  };
}

/** Ends that run. */
export function endJob(node: FakeNode): void {
  node.put(RECORD, IDLE);
}

export const JOB_ROWS: readonly Row[] = [
  {
    kind: "deferred move",
    request: ["POST", "/v1/ha/deferred-moves", { command: "migrate systemd:nginx nodeB" }],
    prepare: withRunningJob,
    react(node) {
      // The run ends once it is awaited, and the next one begins after the operation.
      const [open] = openOperations(node);
      if (open === undefined) node.put(RECORD, RUNNING);
      else if (open.paused_jobs) endJob(node);
    },
  },
  {
    kind: "job run",
    request: ["POST", "/v1/jobs/certbot/run", {}],
    prepare,
    react(node) {
      if (parseJobRecord(node.text(RECORD)).isRequested) node.put(RECORD, IDLE);
    },
  },
  { kind: "job remove", request: ["DELETE", "/v1/jobs/certbot.timer"], prepare },
];
