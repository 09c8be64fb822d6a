/**
 * Tells restic's failures apart. Version 0.14 exits with 1 for nearly all of them, so its words
 * decide. Pure.
 *
 * @module
 */
import * as z from "zod/mini";
import type { Problem, ProblemCode } from "../problem/problem.ts";
import { formatMillis, type Millis } from "../time.ts";

/** The exit status of a backup that lacks some files. */
export const INCOMPLETE = 3;

const RETRIES_MAX = 3;
const REFUSALS: readonly ProblemCode[] = ["backup.full", "backup.denied", "backup.no-repository"];

/** The first pattern that matches any line decides. */
const PATTERNS: readonly (readonly [ProblemCode, RegExp])[] = [
  ["backup.no-restic", /restic: (command )?not found|failed to execute restic/],
  ["backup.wrong-password", /wrong password or no key found/],
  // These are the host's own files, which say nothing about the repository.
  ["backup.failed", /(restic-temp-pack|\/var\/cache\/).*no space left/],
  [
    "backup.full",
    /no space left|quota exceeded|Insufficient Storage|\(507\)|StorageFull|cap exceeded|Entity Too Large/i,
  ],
  // SFTP has no error for a lack of room, and version 0.14 does not ask for the free space.
  ["backup.full", /Write: sftp: "Failure"/],
  ["backup.locked", /repository is already locked/],
  ["backup.unknown-host", /Host key verification failed/],
  [
    "backup.denied",
    /permission denied|Unauthorized|Forbidden|\(40[13]\)|Access Denied|Access Key|signature.*not match|read-only file/i,
  ],
  [
    "backup.unreachable",
    /connection (refused|reset|closed|lost)|timed out|timeout|no route|unreachable|no such host|resolve hostname/i,
  ],
  ["backup.unreachable", /dial tcp|ssh command exited|unable to start the sftp session|x509:/],
  [
    "backup.damaged",
    /ciphertext verification failed|contains errors|invalid data returned/,
  ],
  ["backup.damaged", /not found in (the )?(index|repo)|ID does not match/],
  ["backup.damaged", /Load\(<(data|index)\/.*(no such file|does not exist|EOF|too short)/],
  ["backup.no-repository", /unable to open config file|(repository|bucket) does not exist/],
];

const JSON_COMPLAINT = z.object({
  message: z.optional(z.string()),
  item: z.optional(z.string()),
  error: z.optional(z.object({ message: z.optional(z.string()) })),
});

/** Returns a line of restic's standard error as text. Newer versions print most of them as JSON. */
export function readComplaint(line: string): string {
  try {
    const { message, item, error } = JSON_COMPLAINT.parse(JSON.parse(line));
    if (message !== undefined) return message.split("\n").find(Boolean) ?? "";
    return `${item}: ${error?.message ?? "cannot be read"}`;
  } catch {
    return line;
  }
}

/** Returns the failure that these complaints show; null if they show no known one. */
export function recognizeFailure(complaints: readonly string[]): Problem | null {
  for (const [code, pattern] of PATTERNS) {
    const line = complaints.findLast((each) => pattern.test(each));
    if (line !== undefined) return { code, why: dropPreamble(line) };
  }
  return null;
}

/**
 * restic retries every error for up to a quarter of an hour. Returns the failure if that is of no use,
 * because it keeps getting a refusal. With `isPatient`, it may go on waiting for a server.
 */
export function findLastingFailure(
  complaints: readonly string[],
  isPatient: boolean,
): Problem | null {
  const failures = complaints.filter(isRetry).slice(-RETRIES_MAX).map((line) =>
    recognizeFailure([line])
  );
  const last = failures.at(-1) ?? null;
  if (last === null || failures.filter((each) => each?.code === last.code).length < RETRIES_MAX) {
    return null;
  }
  return isPatient && !REFUSALS.includes(last.code) ? null : last;
}

/** Explains why restic has got nowhere for this long. */
export function explainSilence(silenceMs: Millis, complaints: readonly string[]): Problem {
  const retry = complaints.findLast(isRetry);
  const cause = retry === undefined ? "" : `, after ${dropPreamble(retry)}`;
  const why = `restic has had no answer for ${formatMillis(silenceMs)}${cause}`;
  return { code: "backup.unreachable", why };
}

/** Explains an exit status other than 0. */
export function explainExit(status: number, complaints: readonly string[]): Problem {
  // A service chooses the names of its files, so these complaints must not decide the code.
  if (status === INCOMPLETE) {
    return { code: "backup.incomplete", why: dropPreamble(complaints[0] ?? "files are missing") };
  }
  const last = complaints.findLast((line) => line.startsWith("Fatal: ")) ?? complaints.at(-1);
  // A retry may have succeeded, and then says nothing about the end.
  return recognizeFailure(complaints.filter((line) => !isRetry(line))) ??
    recognizeFailure(complaints) ??
    { code: "backup.failed", why: dropPreamble(last ?? `restic has exited with ${status}`) };
}

function isRetry(line: string): boolean {
  return line.includes("returned error, retrying");
}

function dropPreamble(line: string): string {
  return line.replace(/^(Fatal: |subprocess ssh: |ignoring error for )+/, "")
    .replace(/ returned error, retrying after [^:]+/, "")
    .replace(/\b([\da-f]{8})[\da-f]{56}\b/g, "$1")
    .replace(/[.\s]+$/, "");
}
