/** The rows of `job run` and `job remove`. */
import { parseJobRecord } from "../../../mod/base/jobs/runs.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { withProtected } from "./protect.ts";
import type { Row } from "./row.ts";

const RECORD = "ha/jobs/certbot.timer";
const IDLE = JSON.stringify({ entries: [{ key: "timer", schedule: "daily", claimedUntil: 0 }] });

function prepare(node: FakeNode): void {
  withProtected(node);
  const [plan] = JSON.parse(node.text("ha/protected.json"));
  plan.request.jobs = ["certbot.timer"];
  node.put("ha/protected.json", JSON.stringify([plan]));
  node.put(RECORD, IDLE);
}

export const JOB_ROWS: readonly Row[] = [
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
