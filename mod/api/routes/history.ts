/**
 * `/v1/history`, `/v1/config-diff`, `/v1/config-export`:
 * earlier states of the replicated tree, and the changes made to it.
 *
 * @module
 */
import { txnText, UNCHANGED_TXN } from "../../base/id.ts";
import * as z from "zod";
import { EXPORT_ITEM } from "../document/stream_schemas.ts";
import { EXPORT_HEADERS, LINES_TYPE } from "../http/export.ts";
import { isUnchanged, pointOf, txnOf } from "../points.ts";
import { type Call, json, type Route, route } from "../route.ts";
import { DIFFS, HISTORY, TRANSACTION } from "../schemas.ts";
import { mustOwn } from "../transact.ts";
import { checkTreePath } from "../tree_path.ts";

/** Maximum number of transactions in one response. */
export const HISTORY_MAX = 10_000;
const HISTORY_DEFAULT = 100;
const TXN_HELP = "A transaction: 0x7f3e or 32574";
const POINT_HELP = "A transaction, a time (RFC 3339 with a time zone), or now";

const LIST_QUERY = z.strictObject({
  limit: z.string().regex(/^[1-9]\d{0,4}$/, "must be a positive whole number").transform(Number)
    .pipe(z.int().min(1).max(HISTORY_MAX)).default(HISTORY_DEFAULT),
  path: z.string().optional().meta({ description: "Only this path and everything below it" }),
  after: z.string().optional().meta({ description: `Only changes before this one. ${TXN_HELP}` }),
});
const DRY_RUN = z.strictObject({
  "dry-run": z.enum(["true", "false"]).default("false")
    .meta({ description: "If true, only report what would change" }),
});

export const historyRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/history",
    summary: "Lists the changes to the tree with author, time and reason, newest first, in pages " +
      "(Link: rel=next)",
    query: LIST_QUERY,
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.history/1"), ...HISTORY.unwrap().shape })
      ),
      headers: { Link: 'The URL of the next page, with rel="next"; absent on the last page' },
    },
    problems: ["config.bad-path", "config.no-history"],
    handle: list,
  }),
  route({
    method: "GET",
    path: "/v1/history/{txn}",
    summary: "Returns one transaction with its author, operations, diffs and outcome",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.transaction/1"), ...TRANSACTION.unwrap().shape })
      ),
    },
    problems: ["config.no-transaction", "config.no-history", "api.busy"],
    async handle({ node, parameters: { txn = "" } }) {
      return json({ schema: "pentad.transaction/1", ...await node.transaction(txnOf(txn)) });
    },
  }),
  route({
    method: "POST",
    path: "/v1/history/{txn}/undo",
    summary: "Reverts a transaction by committing a new one, unless the same paths have " +
      "changed since",
    query: DRY_RUN,
    body: z.strictObject({}),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.undo/1"),
          undone: z.int(),
          dry_run: z.boolean(),
          txn_id: z.string().nullable(),
          version: z.int().nullable(),
          crc32: z.int().nullable(),
          ...DIFFS,
        })
      ),
    },
    problems: [
      ...["config.no-transaction", "config.no-history", "config.cannot-undo"] as const,
      ...["config.version-mismatch", "config.no-quorum", "config.unknown-outcome"] as const,
    ],
    handle: undo,
  }),
  route({
    method: "GET",
    path: "/v1/config-diff",
    summary: "Returns the differences between two states of the tree",
    query: z.strictObject({
      from: z.string().meta({ description: POINT_HELP }),
      to: z.string().default("now").meta({ description: POINT_HELP }),
      path: z.string().optional().meta({ description: "Only this path and everything below it" }),
    }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.diff/1"),
          from: z.int(),
          to: z.int(),
          ...DIFFS,
        })
      ),
    },
    problems: ["config.bad-path", "config.no-transaction", "config.no-history", "api.busy"],
    async handle({ node, query: { from, to, path } }) {
      const below = path === undefined ? null : checkTreePath(path);
      const answer = await node.diff(pointOf(from), pointOf(to), below);
      return json({ schema: "pentad.diff/1", ...answer });
    },
  }),
  route({
    method: "GET",
    path: "/v1/config-export",
    summary:
      "Exports the whole tree as JSON lines; the last line confirms that the export is complete",
    query: z.strictObject({ at: z.string().default("now").meta({ description: POINT_HELP }) }),
    answer: { status: 200, content: LINES_TYPE, items: EXPORT_ITEM },
    problems: ["config.no-transaction", "config.no-history", "api.busy"],
    async handle({ node, query: { at }, request }) {
      const point = pointOf(at);
      if (request.method === "HEAD") return new Response(null, { headers: EXPORT_HEADERS });
      return new Response(await node.exportTree(point), { headers: EXPORT_HEADERS });
    },
  }),
];

async function list(call: Call<z.infer<typeof LIST_QUERY>, unknown>): Promise<Response> {
  const { limit, path, after } = call.query;
  const found = await call.node.history({
    limit,
    path: path === undefined ? null : checkTreePath(path),
    after: after === undefined ? null : txnOf(after),
  });
  if (found.next === null) return json({ schema: "pentad.history/1", ...found });
  const next = new URLSearchParams({ limit: String(limit), after: txnText(found.next) });
  if (path !== undefined) next.set("path", path);
  const headers = { Link: `</v1/history?${next}>; rel="next"` };
  return json({ schema: "pentad.history/1", ...found }, 200, headers);
}

async function undo(call: Call<z.infer<typeof DRY_RUN>, unknown>): Promise<Response> {
  const { node, parameters, query, requestId, author, request } = call;
  const txn = txnOf(parameters.txn ?? "");
  const dryRun = query["dry-run"] === "true";
  if (isUnchanged(parameters.txn ?? "")) return undoNothing(call, txn, dryRun);
  const given = request.headers.has("Pentad-Reason");
  const reason = given ? call.reason : `undo of ${txnText(txn)}`;
  const { index, crc32, files, omitted } = await node.undo({
    ...{ txn, dryRun, author, reason, request: requestId },
  });
  if (index !== null) await mustOwn(call, index);
  return json({
    schema: "pentad.undo/1",
    undone: txn,
    dry_run: dryRun,
    txn_id: index === null ? null : txnText(index),
    ...{ version: index, crc32, files, omitted },
  });
}

/** The undo of a change that committed nothing is itself such a change. */
function undoNothing({ node }: Call<unknown, unknown>, version: number, dryRun: boolean): Response {
  const undone = UNCHANGED_TXN + version;
  const change = dryRun
    ? { txn_id: null, version: null, crc32: null }
    : { txn_id: txnText(undone), version, crc32: Number(node.overview().config.crc32) };
  return json({
    schema: "pentad.undo/1",
    undone,
    dry_run: dryRun,
    ...change,
    files: [],
    omitted: 0,
  });
}
