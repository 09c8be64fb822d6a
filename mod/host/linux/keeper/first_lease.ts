/**
 * A keeper that finds resources but has no lease kills them. So a new keeper must not depend on its
 * daemon to connect promptly: the daemon may stall or crash just then. The daemon therefore writes
 * the lease into a file before it starts a keeper, and keeps that file current until it is connected.
 *
 * Only a keeper that was started with the file's path reads it. A daemon of an older version passes
 * no path, so a file that another daemon has left behind is never believed.
 *
 * @module
 */
import type { Instant } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import { textOnce } from "../fs/polled.ts";
import { replaceRunFile } from "../process/run_directory.ts";
import { type KeeperRequest, parseAsk, printAsk } from "./protocol.ts";

/** Replaces the file with a lease that ends at `until`. Null removes the file. */
export function writeFirstLease(path: string, until: Instant | null): void {
  const line = until === null
    ? null
    : `0 ${printAsk({ verb: "guard", until, sentAt: boottime() })}`;
  replaceRunFile(path, line);
}

/** Follows the file for a keeper that has not yet received a lease on its socket. */
export class FirstLeaseReader {
  readonly #path: string;
  #line: string | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns the lease as the request that would have brought it; null if there is no new one. */
  readRenewal(): Extract<KeeperRequest, { verb: "guard" }> | null {
    const line = textOnce(this.#path);
    if (line === null || line === this.#line) return null;

    this.#line = line;
    const request = parseAsk(line)?.ask;
    return request?.verb === "guard" ? request : null;
  }
}
