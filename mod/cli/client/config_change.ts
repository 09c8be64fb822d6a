/**
 * Changes the replicated tree on behalf of a command. A change is applied only if the path still
 * has the expected version, and at most once.
 *
 * @module
 */
import { equalBytes, toHex } from "../../base/codec/bytes.ts";
import { txnText, UNCHANGED_TXN } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { configAddress } from "./client.ts";
import { reason as checkReason } from "../options.ts";
import { withRetryRemedy } from "../remedy.ts";

/**
 * Maximum number of attempts to change a file that other clients are changing concurrently. If the
 * user gave a version, there is only one attempt.
 */
const TRIES_MAX = 3;

/** A change to a file or directory of the tree. */
export interface PathChange {
  readonly method: "PUT" | "DELETE";
  readonly query?: string;
  readonly body?: Uint8Array;
  /**
   * The version that the path must have; 0 if it must not exist; undefined for its current version.
   */
  readonly expect: number | undefined;
  readonly reason: string | undefined;
  /** The request ID of an earlier attempt, if this is a retry. */
  readonly request: string | undefined;
}

/** The version of a path; 0 if it does not exist. */
export async function existingVersion(
  cli: Cli,
  path: string,
  read: "local" | "quorum",
): Promise<number> {
  try {
    const { headers } = await cli.client.send("HEAD", `${configAddress(path)}?read=${read}`);
    return Number(headers.get("ETag")?.replaceAll('"', "") ?? 0);
  } catch (error) {
    // Treat an invalid path as missing. The response to a HEAD request has no body to explain what
    // is wrong with the path, so leave the error to the caller's subsequent write request.
    if (isProblem(error, "config.not-found") || isProblem(error, "config.bad-path")) return 0;
    throw error;
  }
}

/** Changes a file or directory and reports the result. */
export async function changePath(cli: Cli, path: string, change: PathChange): Promise<void> {
  if (await isWritten(cli, path, change)) return;
  for (let tries = 1;; tries++) {
    const expect = change.expect ??
      await existingVersion(cli, path, tries === 1 ? "local" : "quorum");
    try {
      return await attempt(cli, path, { ...change, expect });
    } catch (error) {
      const again = isProblem(error, "config.version-mismatch") &&
        change.expect === undefined && change.request === undefined && tries < TRIES_MAX;
      if (!again) throw error;
    }
  }
}

/**
 * Says so if a file has the wanted content already. A request with a version or an ID is always
 * sent, because its sender relies on the transaction.
 */
async function isWritten(
  cli: Cli,
  path: string,
  { body, expect, request }: PathChange,
): Promise<boolean> {
  if (body === undefined || expect !== undefined || request !== undefined) return false;
  const versionIfSame = async (read: "local" | "quorum") => {
    const { headers, bytes } = await cli.client.send("GET", `${configAddress(path)}?read=${read}`);
    const isSame = headers.get("Content-Type") === "application/octet-stream" &&
      equalBytes(bytes, body);
    return isSame ? Number(headers.get("ETag")?.replaceAll('"', "")) : 0;
  };
  // Whatever prevents the comparison is reported by the write.
  const version = await versionIfSame("local").catch(() => 0) &&
    await versionIfSame("quorum").catch(() => 0);
  if (version === 0) return false;
  const txn = txnText(UNCHANGED_TXN + version);
  if (cli.print.format === "json") {
    const { config } = await cli.client.get<StatusDocument>("/v1/status");
    const change = {
      txn_id: txn,
      version,
      crc32: Number(config.crc32),
      changed: false,
    };
    cli.print.json({ schema: "pentad.change/1", ...change });
  }
  cli.print.note(`unchanged since txn_id=${txn}, version ${version}`);
  return true;
}

async function attempt(
  cli: Cli,
  path: string,
  change: PathChange & { readonly expect: number },
): Promise<void> {
  const { method, query = "", body, expect, reason } = change;
  const request = change.request ?? toHex(crypto.getRandomValues(new Uint8Array(8)));
  if (reason !== undefined) checkReason(reason);
  const headers: Record<string, string> = {
    "Idempotency-Key": request,
    ...conditionFor(method, expect),
    ...(reason === undefined ? {} : { "Pentad-Reason": reason }),
  };
  try {
    const answer = await cli.client.change<{ txn_id: string; version: number }>(
      method,
      `${configAddress(path)}${query}`,
      { ...(body === undefined ? {} : { body }), headers, limitMs: cli.waitMs },
    );
    if (cli.print.format === "json") return cli.print.json({ ...answer, changed: true });
    cli.print.note(`committed txn_id=${answer.txn_id}, version ${answer.version}`);
  } catch (error) {
    throw withRetryRemedy(error, request);
  }
}

function conditionFor(method: "PUT" | "DELETE", expect: number): Record<string, string> {
  if (expect > 0) return { "If-Match": `"${expect}"` };
  // Do not require a specific version for a removal. If this is a retry, the file may already be
  // gone; the request must still be sent, so that the cluster can return the recorded result of the
  // first attempt.
  return method === "DELETE" ? { "If-Match": "*" } : { "If-None-Match": "*" };
}

/** True if the error is a problem with this code. */
export function isProblem(error: unknown, code: string): boolean {
  return error instanceof ProblemError && error.problem.code === code;
}
