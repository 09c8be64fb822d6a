/** `/v1/services/{name}/snapshots`. These need no majority, so they are no operations. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { SNAPSHOT_NAME, SNAPSHOT_NAME_RULE } from "../../base/snapshots/policy.ts";
import { json, type Route, route } from "../route.ts";
import { buildSnapshotShape, buildStatusShape } from "./schemas.ts";

const PATH = "/v1/services/{name}/snapshots";
const [LIST, ONE] = ["pentad.snapshots/1", "pentad.snapshot/1"];
const PROBLEMS = [
  "ha.no-such-resource",
  "ha.bad-file",
  "storage.snapshots-unavailable",
  "join.not-a-member",
] as const;
const CHANGE_PROBLEMS = [...PROBLEMS, "ha.node-silent", "ha.task-failed"] as const;
const SNAPSHOT = z.lazy(() => z.strictObject({ schema: z.literal(ONE), ...buildSnapshotShape() }));

export const serviceSnapshotRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: PATH,
    summary: "Lists the snapshots of a protected service",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal(LIST),
          ...buildStatusShape(),
          snapshots: z.array(z.strictObject(buildSnapshotShape())),
        })
      ),
    },
    problems: PROBLEMS,
    async handle({ node, parameters: { name = "" } }) {
      return json({ schema: LIST, ...await node.listSnapshots(name) });
    },
  }),
  route({
    method: "POST",
    path: PATH,
    summary: "Takes a snapshot of a protected service",
    body: z.strictObject({
      name: z.string().regex(SNAPSHOT_NAME, SNAPSHOT_NAME_RULE).optional().meta({
        description: "A snapshot with a name stays until it is removed",
      }),
    }),
    answer: { status: 201, content: SNAPSHOT },
    problems: [...CHANGE_PROBLEMS, "storage.snapshot-refused"],
    async handle({ node, parameters: { name = "" }, body }) {
      const taken = await node.changeSnapshots(name, { kind: "take", name: body.name ?? null });
      return json({ schema: ONE, ...taken }, 201);
    },
  }),
  route({
    method: "DELETE",
    path: `${PATH}/{snapshot}`,
    summary: "Deletes the snapshot with this name or ID",
    answer: { status: 200, content: SNAPSHOT },
    problems: [...CHANGE_PROBLEMS, "storage.no-such-snapshot"],
    async handle({ node, parameters: { name = "", snapshot = "" } }) {
      if (!SNAPSHOT_NAME.test(snapshot) && !/^\d{1,9}$/.test(snapshot)) {
        throw new ProblemError("storage.no-such-snapshot", "that is neither a name nor an ID");
      }
      return json({
        schema: ONE,
        ...await node.changeSnapshots(name, { kind: "remove", snapshot }),
      });
    },
  }),
];
