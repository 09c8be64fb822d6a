/**
 * Answers requests from a support bundle, using the responses recorded when the bundle was created.
 * This lets `pentad --data FILE` show the state of someone else's cluster.
 *
 * @module
 */
import { gunzipSync } from "node:zlib";
import { problemResponse } from "../../api/http/problem_json.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import { problem, ProblemError } from "../../base/problem/problem.ts";
import { ANSWERS } from "./answers.ts";
import { untar } from "./tar.ts";

/** The first bytes of a gzip-compressed file (RFC 1952, section 2.3.1). */
const GZIP = [0x1f, 0x8b];
const BYTES_MAX = 512 * 1024 * 1024;

/** True if the file is compressed, as bundles are and backups are not. */
export function isPacked(path: string): boolean {
  try {
    using file = Deno.openSync(path);
    const head = new Uint8Array(GZIP.length);
    file.readSync(head);
    return head.every((byte, at) => byte === GZIP[at]);
  } catch {
    // The path is a directory or cannot be read. Opening it later will report any error.
    return false;
  }
}

/** Opens a bundle; throws a ProblemError if the file is not a bundle. */
export function openBundle(path: string) {
  const parts = partsIn(path);
  const at = madeAt(parts);
  return {
    faults: [`"${path}" is a support bundle created at ${at}`],
    fetch: ({ method, url }: Request) => {
      const { pathname } = new URL(url);
      const [name] = ANSWERS.find(([, asked]) => asked.split("?")[0] === pathname) ?? [];
      const data = method === "GET" && name !== undefined ? parts.get(name) : undefined;
      if (data === undefined) {
        const why = "the bundle does not contain the daemon's response to this request";
        return Promise.resolve(problemResponse(problem("node.offline", why), ""));
      }
      const headers = { "Content-Type": "application/json" };
      return Promise.resolve(new Response(new Uint8Array(data), { headers }));
    },
    close() {
      // There is nothing to close, because the whole bundle is in memory.
    },
  };
}

function partsIn(path: string): ReadonlyMap<string, Uint8Array> {
  try {
    const archive = gunzipSync(Deno.readFileSync(path), { maxOutputLength: BYTES_MAX });
    // Strip the archive's top-level directory from each path, because its name varies with the
    // host.
    return new Map(untar(archive).map(({ path, data }) => [path.replace(/^[^/]*\//, ""), data]));
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("node.bad-data", `"${path}" is not a support bundle: ${why}`, {
      cause: error,
    });
  }
}

function madeAt(parts: ReadonlyMap<string, Uint8Array>): string {
  try {
    const { at } = JSON.parse(decodeText(parts.get("status.json") ?? new Uint8Array()) ?? "");
    return new Date(at).toISOString();
  } catch {
    return "an unknown time";
  }
}
