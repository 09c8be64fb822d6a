/**
 * Tells a server that hangs from one that is only overloaded, which a restart would make worse. Both
 * leave clients in a queue, but only the first has also stopped running. Pure.
 *
 * @module
 */
import type { Millis } from "../time.ts";
import type { Traffic } from "./inspector_calls.ts";
import { identifyPort, namePort, type ServerSocket } from "./ports.ts";

/** Longer than any pause that an update or a snapshot needs. */
const HANG_MS: Millis = 60_000;

export interface Hang {
  /** Null if only the client command shows it. */
  readonly unit: string | null;
  readonly why: string;
}

export class HangDetector {
  #last: Traffic | null = null;
  /** Since when each queue has waited in vain, by the inode of its socket. */
  #since: ReadonlyMap<string, Millis> = new Map();
  #lastAt: Millis = 0;

  /** Takes the next look at a service. Returns null unless it hangs. */
  note(traffic: Traffic, now: Millis): Hang | null {
    const last = this.#last;
    const stalled = traffic.sockets.filter((each) => last && isStalled(each, last, traffic));
    this.#since = new Map(
      stalled.map(({ inode }) => [inode, this.#since.get(inode) ?? this.#lastAt]),
    );
    this.#last = traffic;
    this.#lastAt = now;

    const socket = stalled.find(({ inode }) => now - (this.#since.get(inode) ?? now) >= HANG_MS);
    if (socket === undefined) return null;
    const place = socket.protocol === "packet" ? "its raw socket" : namePort(identifyPort(socket));
    return { unit: socket.unit, why: `it has left clients waiting at ${place} for a minute` };
  }
}

function isStalled(socket: ServerSocket, last: Traffic, traffic: Traffic): boolean {
  const { protocol, port, pids, inode, queued } = socket;
  const before = last.sockets.find((each) => each.inode === inode)?.queued ?? 0;
  if (before === 0 || queued < before || traffic.isHeldUp) return false;
  if (pids.length > 0 && pids.every((pid) => traffic.stopped.includes(pid))) return true;

  // A program may never read a socket from which it only sends. But a server reads its only port.
  const isRead = protocol === "tcp" ||
    (!socket.isEphemeral && traffic.sockets.every((each) => each.port === port));
  return isRead && traffic.cpuTime !== null && traffic.cpuTime === last.cpuTime;
}
