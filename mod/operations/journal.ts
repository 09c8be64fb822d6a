/**
 * The stored operations: one file for each, and an index. Every operation reads the index when it
 * begins, and a recorded one writes it, so two that begin at once never overlook each other. Pure.
 *
 * @module
 */
import * as z from "zod";
import { decodeText } from "../base/codec/bytes.ts";
import { OPERATIONS_FOLDER, OPERATIONS_INDEX } from "../base/tree_paths.ts";
import type { Draft } from "./draft.ts";

export const INDEX_FILE = OPERATIONS_INDEX;
export const OPEN_MAX = 32;
export const ENDED_MAX = 100;
export const STATUSES = ["running", "undoing", "done", "undone", "failed"] as const;

const ID = /^[0-9a-f]{16}$/;
const INDEX = z.lazy(() => {
  const ids = z.array(z.string().regex(ID));
  return z.object({ open: ids.max(OPEN_MAX), ended: ids.max(ENDED_MAX) });
});
// Loose, so that fields of a later version survive a write by this one.
const STORED = z.lazy(() =>
  z.looseObject({
    id: z.string().regex(ID),
    kind: z.string(),
    subject: z.string(),
    /** Of the input, to recognize the same request when it is made again. */
    digest: z.string(),
    locks: z.array(z.string()),
    author: z.string(),
    /** The node that runs it, and the run of its daemon. */
    node: z.string(),
    boot: z.string(),
    status: z.enum(STATUSES),
    started_at: z.number().min(0).max(8e15),
    ended_at: z.number().min(0).max(8e15).nullable(),
    timeout_s: z.number(),
    /** Present if the request has set the limit, which then also holds for running jobs. */
    job_timeout_s: z.number().optional(),
    paused_jobs: z.array(z.object({ name: z.string(), node: z.string().nullable() })).readonly()
      .optional(),
    progress: z.string(),
    notes: z.array(z.string()),
    state: z.unknown(),
    result: z.unknown(),
    problem: z.object({ code: z.string(), why: z.string() }).nullable(),
  })
);

/** IDs of operations, oldest first. */
export type OperationIndex = z.infer<typeof INDEX>;
export type StoredOperation = z.infer<typeof STORED>;

type Reader = Pick<Draft, "read">;

export function operationPath(id: string): string {
  return `${OPERATIONS_FOLDER}/${id}`;
}

export function isOpen({ status }: { readonly status: string }): boolean {
  return status === "running" || status === "undoing";
}

/** The operation as a user would have typed it, such as "database add shop". */
export function titleOf({ kind, subject }: Pick<StoredOperation, "kind" | "subject">): string {
  return `${kind} ${subject}`.trim();
}

/** An index that is missing or damaged lists nothing. */
export function parseIndex(bytes: Uint8Array | null): OperationIndex {
  return parsed(INDEX, bytes) ?? { open: [], ended: [] };
}

/** Returns null if there is no such operation, or its file is damaged. */
export function readOperation(files: Reader, id: string): StoredOperation | null {
  const stored = ID.test(id) ? parsed(STORED, files.read(operationPath(id))) : null;
  return stored?.id === id ? stored : null;
}

/** The operations that are running or being undone, oldest first. */
export function openOperations(files: Reader): readonly StoredOperation[] {
  const { open } = parseIndex(files.read(INDEX_FILE));
  return open.flatMap((id) => readOperation(files, id) ?? []).filter(isOpen);
}

/** Stores an operation that has just begun. `open` are the others. */
export function addOperation(
  files: Draft,
  added: StoredOperation,
  open: readonly StoredOperation[],
): void {
  const before = parseIndex(files.read(INDEX_FILE));
  const ids = open.map(({ id }) => id);
  for (const damaged of before.open.filter((id) => !ids.includes(id))) {
    files.remove(operationPath(damaged));
  }
  files.write(INDEX_FILE, printed({ ...before, open: [...ids, added.id] }));
  files.write(operationPath(added.id), printed(added));
}

/** Stores the new state of an operation, and forgets the oldest one if this one has ended. */
export function updateOperation(files: Draft, stored: StoredOperation): void {
  files.write(operationPath(stored.id), printed(stored));
  if (isOpen(stored)) return;
  const before = parseIndex(files.read(INDEX_FILE));
  const isOther = (id: string) => id !== stored.id;
  const ended = [...before.ended.filter(isOther), stored.id];
  for (const old of ended.splice(0, ended.length - ENDED_MAX)) files.remove(operationPath(old));
  files.write(INDEX_FILE, printed({ open: before.open.filter(isOther), ended }));
}

function printed(value: unknown): string {
  return `${JSON.stringify(value, null, 1)}\n`;
}

function parsed<Value>(schema: z.ZodType<Value>, bytes: Uint8Array | null): Value | null {
  if (bytes === null) return null;
  try {
    return schema.safeParse(JSON.parse(decodeText(bytes) ?? "")).data ?? null;
  } catch {
    // The file is not JSON.
    return null;
  }
}
