/**
 * After each step of each operation, the client goes away, or its node dies too, or the survivor is
 * also asked to cancel it. The cluster must end as an undisturbed run leaves it, or as it was.
 */
import assert from "node:assert/strict";
import { isOperationPath } from "../../../mod/base/tree_paths.ts";
import { OPERATIONS } from "../../../mod/operations/all.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { Pair } from "./pair.ts";
import type { Row } from "./row.ts";
import { ROWS } from "./rows.ts";

const ID = "00000000000000a1";
const ACCIDENTS = [
  "the client dies",
  "its node dies",
  "it is cancelled",
  "its node dies, and it is cancelled",
] as const;

interface Interruption {
  readonly accident: typeof ACCIDENTS[number];
  /** The number of the transaction after which it happens, from 1. */
  readonly after: number;
}

interface Ending {
  readonly before: unknown;
  readonly after: unknown;
  readonly steps: number;
  readonly status: string;
  readonly code: string | undefined;
}

/** Everything that an administrator would see, without comments and times. */
function pictureOf(node: FakeNode, row: Row): unknown {
  const files = [...node.tree].filter(([path, { kind }]) =>
    kind === "file" && !isOperationPath(path)
  )
    .map(([path]) => {
      const text = node.text(path).replace(/^#.*\n/gm, "").replace(
        /\b\d{13}\b|\d{4}-\S+Z|(?<=worked, )\d+ s/g,
        "TIME",
      );
      return [path, text.trim()];
    }).filter(([, text]) => text !== "");
  const { ha, cluster, nodes } = node.document;
  return {
    files: Object.fromEntries(files),
    mode: ha.mode,
    profile: cluster?.profile,
    maintenance: nodes.filter(({ state }) => state === "maintenance").map(({ name }) => name),
    own: row.observe?.(node),
  };
}

async function run(row: Row, interruption: Interruption | null): Promise<Ending> {
  using pair = new Pair();
  const { node } = pair;
  row.prepare?.(node);
  pair.react = row.react ?? pair.react;
  const before = pictureOf(node, row);
  const client = new AbortController();
  let steps = 0;
  let cancelled: Promise<Response> | null = null;
  pair.onCommitted = (by) => {
    if ((by !== "nodeA" && !row.needsBothNodes) || ++steps !== interruption?.after) return;
    const { accident } = interruption;
    client.abort();
    if (accident.includes("node dies")) pair.kill(by);
    if (accident.includes("cancelled")) {
      cancelled = pair[by === "nodeA" ? "nodeB" : "nodeA"].request(
        "DELETE",
        `/v1/operations/${ID}`,
      );
    }
  };
  const [method, path, body] = row.request;
  const answer = await pair.nodeA.request(method, path, body, { "Idempotency-Key": ID });
  assert.ok(answer.ok, await answer.text());
  await pair.until(async () => {
    if (!client.signal.aborted) await pair.nodeA.request("GET", `/v1/operations/${ID}`);
    await cancelled;
    if (row.needsBothNodes) await pair.reviveOnceMissed();
    return openOperations(node).length === 0;
  });
  const { status = "done", problem } = readOperation(node, ID) ?? {};
  return { before, after: pictureOf(node, row), steps, status, code: problem?.code };
}

for (const row of ROWS) {
  const name = row.variant === undefined ? row.kind : `${row.kind} (${row.variant})`;
  Deno.test(`${name} ends complete or undone, whichever step is interrupted`, async () => {
    const whole = await run(row, null);
    const complete = row.failure === undefined ? "done" : "failed";
    const expected = row.refusal ? ["undone", row.refusal] : [complete, row.failure];
    assert.deepEqual([whole.status, whole.code], expected);
    assert.ok(whole.steps > 0, "it commits something");
    if (row.refusal !== undefined) assert.deepEqual(whole.after, whole.before);
    for (let after = 1; after <= whole.steps; after++) {
      for (const accident of ACCIDENTS) {
        const { status, code, ...seen } = await run(row, { accident, after });
        const where = `after step ${after} of ${whole.steps}, ${accident}: ${status} ${code ?? ""}`;
        assert.ok(status === complete || status === "undone", where);
        if (accident === "the client dies") assert.equal(status, whole.status, where);
        assert.deepEqual(seen.after, status === complete ? whole.after : whole.before, where);
      }
    }
  });
}

Deno.test("every kind of operation has a row, and a name and a route of its own", () => {
  const names = OPERATIONS.map(({ name }) => name);
  assert.deepEqual([...new Set(ROWS.map(({ kind }) => kind))].toSorted(), names.toSorted());
  assert.equal(new Set(OPERATIONS.map(({ method, path }) => method + path)).size, names.length);
});
