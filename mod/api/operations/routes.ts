/** A route for each kind of operation, and `/v1/operations` to follow and cancel them. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { OPERATIONS } from "../../operations/all.ts";
import {
  INDEX_FILE,
  isOpen,
  parseIndex,
  readOperation,
  type StoredOperation,
} from "../../operations/journal.ts";
import type { AnyOperation } from "../../operations/operation.ts";
import { type Call, json, type Route, route } from "../route.ts";
import { beginOperation, cancelOperation, mustExist } from "./begin.ts";
import { documentOf, type OperationDocument, operationSchema } from "./document.ts";
import { resolveDiskName } from "../volumes/disk_names.ts";

export type { ProtectRequest } from "../../operations/protect/plan.ts";

const DRY_RUN = { description: "Only check the request, and say what it would change" };
const TIMEOUT = {
  description: "How long a step may wait for other nodes before the operation fails",
};
const ANY = z.lazy(() => operationSchema(z.unknown()).meta({ id: "Operation" }));
const COMMON_PROBLEMS = [
  "operation.busy",
  "config.no-quorum",
  "config.unknown-outcome",
  "join.not-a-member",
] as const;

export const operationRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/operations",
    summary: "Lists the open operations and the last 100 that have ended, oldest first",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.operations/1"), operations: z.array(ANY) })
      ),
    },
    problems: ["join.not-a-member"],
    handle(call) {
      const { open, ended } = parseIndex(call.node.read(INDEX_FILE));
      const stored = [...ended, ...open].flatMap((id) => readOperation(call.node, id) ?? []);
      const operations = stored.map((each) => shown(call, each));
      return json({ schema: "pentad.operations/1", operations });
    },
  }),
  route({
    method: "GET",
    path: "/v1/operations/{id}",
    summary: "Returns an operation: its progress, and in the end its result or its problem",
    answer: { status: 200, content: ANY },
    problems: ["operation.unknown", "join.not-a-member"],
    async handle(call) {
      const { id = "" } = call.parameters;
      // The client may have started it on another node a moment ago.
      if (readOperation(call.node, id) === null && call.node.stamp().quorate) {
        await call.node.barrier();
      }
      return json(shown(call, mustExist(readOperation(call.node, id), id)));
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/operations/{id}",
    summary: "Cancels an operation, which then undoes its work unless it has gone too far",
    query: z.lazy(() =>
      z.strictObject({
        force: z.stringbool().default(false).meta({
          description: "End the operation where it is, without undoing anything",
        }),
      })
    ),
    answer: { status: 202, content: ANY },
    problems: ["operation.unknown", "operation.ended", "config.no-quorum", "join.not-a-member"],
    handle: async (call) =>
      json(await cancelOperation(call, call.parameters.id ?? "", call.query.force), 202),
  }),
  ...OPERATIONS.map(routeOf),
];

function shown({ shared }: Call<unknown, unknown>, stored: StoredOperation): OperationDocument {
  const waiting = isOpen(stored) ? shared.runner.waitOf(stored.id) : null;
  return { ...documentOf(stored), progress: waiting ?? stored.progress };
}

/** The input is in the body; a DELETE request has none, so there it is in the query. */
export function routeOf(kind: AnyOperation): Route {
  const { method, path, summary, problems, steps } = kind;
  const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
  const fields = (isInPath: boolean) =>
    Object.fromEntries(
      Object.entries(kind.input()).filter(([key]) => inPath.includes(key) === isInPath),
    );
  const isInQuery = method === "DELETE";
  const parameters = z.lazy(() => z.object(fields(true)));
  const given = z.lazy(() =>
    z.strictObject({
      ...fields(false),
      dry_run: (isInQuery ? z.stringbool() : z.boolean()).optional().meta(DRY_RUN),
      timeout_s: (isInQuery ? z.coerce.number() : z.number()).min(0).optional().meta(TIMEOUT),
    })
  );
  return route({
    method,
    path,
    summary,
    ...(isInQuery ? { query: given } : { body: given }),
    answer: {
      status: 200,
      content: z.lazy(() => operationSchema(kind.result())),
      mayContinue: steps !== undefined,
    },
    problems: [...new Set([...problems, ...COMMON_PROBLEMS])],
    async handle(call) {
      const { dry_run: isDryRun = false, timeout_s: timeoutS, ...rest } =
        (isInQuery ? call.query : call.body) as z.infer<typeof given>;
      const named = parameters.safeParse(
        path.startsWith("/v1/disks/{name}")
          ? { name: await resolveDiskName(call.node, call.parameters.name ?? "") }
          : call.parameters,
      );
      if (!named.success) {
        const [issue] = named.error.issues;
        throw new ProblemError(
          "api.bad-request",
          `${issue?.path.join(".")} in the path: ${issue?.message}`,
        );
      }
      const input = { ...named.data, ...rest };
      const begun = await beginOperation(call, { kind, input, isDryRun, timeoutS });
      call.effect.changed = begun.changed && !isDryRun;
      if (!isOpen(begun)) return json(begun);
      return json(begun, 202, { Location: `/v1/operations/${begun.id}` });
    },
  });
}
