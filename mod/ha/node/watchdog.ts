/**
 * Keeps the watchdog in line with the lease: it runs before anything may start, is kept alive only
 * while the node holds its lease, and is stopped whenever nothing runs.
 *
 * @module
 */
import type { WatchdogProof } from "../../base/platform/watchdog_proof.ts";
import { hasPadding, shortWatchdogMs } from "../../base/padding.ts";
import { after, type Instant, type Millis, NEVER } from "../../base/time.ts";
import type { HaContext } from "../context.ts";
import type { Report } from "../wire.ts";

/**
 * After this time, a node without a watchdog looks for one again: another cluster manager may have
 * exited and released it, or a driver may have been loaded.
 */
const AGAIN_MS: Millis = 60_000;

/**
 * `opening` and `probing` find out whether there is a watchdog; a probe leaves it stopped. `idle`:
 * there is one, but it is stopped. `waking`: it is being started again.
 */
type State =
  | "closed"
  | "opening"
  | "probing"
  | "idle"
  | "waking"
  | "running"
  | "prolonged"
  | "none";

/** Controls this node's watchdog. */
export class Arming {
  readonly #context: HaContext;
  #state: State = "closed";
  /** True if something runs on this node, or is about to. */
  #isNeeded = false;
  #petAt: Instant = NEVER;
  /** When to try again to open a watchdog, while this node has none. */
  #lookAt: Instant = NEVER;
  /**
   * The retry to open a watchdog that is in progress. Until it succeeds, the node is known to have
   * no watchdog.
   */
  #retry: "opening" | "probing" | null = null;
  #isShort = false;
  /** The timeout of the last keepalive that has set one. */
  #shortMs: Millis = Infinity;
  identity: string | null = null;
  /** Why there is no watchdog, if the reason is known. */
  why: string | null = null;
  proof: WatchdogProof | null = null;

  constructor(context: HaContext) {
    this.#context = context;
  }

  /** True if the other nodes may rely on the watchdog: it runs, or will before anything starts. */
  get armed(): boolean {
    return this.isRunning || this.isStopped || this.#state === "prolonged";
  }

  get isRunning(): boolean {
    return this.#state === "running";
  }

  /** True if this node counts as armed, although its watchdog is not counting down. */
  get isStopped(): boolean {
    return this.#state === "idle" || this.#state === "waking";
  }

  get isOpening(): boolean {
    return this.#attempt !== null;
  }

  /** True if this node is known to have no watchdog. */
  get isMissing(): boolean {
    return this.#state === "none";
  }

  get report(): Report["watchdog"] {
    return this.armed ? "armed" : this.isMissing ? "none" : "opening";
  }

  get isShort(): boolean {
    return this.#isShort;
  }

  /**
   * Shortens the timeout from the next keepalive on, which is due at once. This is never undone,
   * because a manager may rely on any heartbeat that has announced it.
   */
  shorten(): void {
    this.#isShort = true;
    if (this.isRunning) this.#petAt = this.#context.now;
  }

  /**
   * Starts the watchdog if it `isNeeded`, and stops it otherwise. Called while this node holds its
   * lease.
   */
  follow(isNeeded: boolean): void {
    this.#isNeeded = isNeeded;
    if (this.#state === "closed") this.#state = this.#ask();
    else if (this.#state === "idle" && isNeeded) {
      this.#state = "waking";
      this.#ask();
    } else if (this.#state === "running" && !isNeeded) {
      this.#context.do({ kind: "watchdog-disarm" });
      this.#state = "idle";
    }
  }

  /** Leaves the watchdog to the next daemon, which has `timeoutMs` to take it over. */
  prolong(timeoutMs: Millis): void {
    this.#lookAt = NEVER;
    if (!this.isRunning) return;
    this.#context.do({ kind: "watchdog-prolong", timeoutMs });
    this.#state = "prolonged";
  }

  /** Makes the next {@link follow} look for a watchdog, if none was found. */
  lookAgain(): void {
    if (this.#state === "none") this.close();
  }

  /**
   * Reopens the watchdog after the timing profile has changed, because its timeout is set only when
   * it is opened.
   */
  reopen(): void {
    if (this.#state === "closed") return;
    this.close();
    this.follow(this.#isNeeded);
  }

  #ask(): "opening" | "probing" {
    this.#lookAt = NEVER;
    const kind = this.#isNeeded ? "watchdog-open" : "watchdog-probe";
    this.#context.do({ kind, timeoutMs: this.#context.timing.watchdogMs });
    return this.#isNeeded ? "opening" : "probing";
  }

  onOpened(identity: string | null, why: string | null = null, proof?: WatchdogProof): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    // Opening the watchdog is retried indefinitely, but the same reason is logged only once.
    if (why !== null && why !== this.why) this.#context.say(`no watchdog: ${why}`, null);
    if (this.isMissing && identity !== null) this.#context.say(`watchdog armed: ${identity}`, null);
    this.#retry = null;
    this.identity = identity;
    this.why = why;
    this.proof = proof ?? null;
    this.#state = identity === null ? "none" : attempt === "probing" ? "idle" : "running";
    this.#petAt = this.#context.now;
    this.#lookAt = identity === null ? after(this.#context.now, AGAIN_MS) : NEVER;
  }

  /** The request that the driver has yet to answer. */
  get #attempt(): "opening" | "probing" | null {
    if (this.#state === "waking") return "opening";
    return this.#state === "opening" || this.#state === "probing" ? this.#state : this.#retry;
  }

  /**
   * Disarms the watchdog, even if it is still opening. Called when nothing runs here, so that the
   * host need not be reset.
   */
  close(): void {
    const mayRun = this.isRunning || this.isOpening || this.#state === "prolonged";
    if (mayRun) this.#context.do({ kind: "watchdog-disarm" });
    this.#state = "closed";
    this.#retry = null;
    [this.#petAt, this.#lookAt] = [NEVER, NEVER];
  }

  /**
   * Disarms the watchdog, even if only an earlier daemon has opened it: it has been counting down
   * since that daemon exited.
   */
  release(): void {
    if (this.#state !== "closed") return this.close();
    this.#context.do({ kind: "watchdog-release", timeoutMs: this.#context.timing.watchdogMs });
  }

  /**
   * Sends the watchdog a keepalive if one is due, or tries again to open a watchdog if there is
   * none. Called at the end of each step of the HA core, after all its other parts have run.
   */
  pet(held: boolean, leaseEnd: Instant = NEVER): void {
    const { now, timing } = this.#context;
    if (held && now >= this.#lookAt) this.#retry = this.#ask();
    if (!held || !this.isRunning) return;

    const isShort = this.#isShort && hasPadding(timing);
    const short = isShort && { timeoutMs: shortWatchdogMs(timing, leaseEnd - now) };
    // A lease that is renewed at the last moment must not keep the timeout of one that was ending.
    const hasRecovered = short && short.timeoutMs > this.#shortMs + timing.petMs;
    if (now < this.#petAt && !hasRecovered) return;

    this.#petAt = after(now, timing.petMs);
    if (short) this.#shortMs = short.timeoutMs;
    this.#context.do({ kind: "watchdog-pet", ...short });
  }

  deadline(held: boolean): Instant {
    if (!held) return NEVER;
    return this.isRunning ? this.#petAt : this.#lookAt;
  }
}
