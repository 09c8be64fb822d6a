/**
 * Keeps the providers' routes of this node's addresses pointing here. The calls run in the
 * background, so a slow API never delays the check of the address itself.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { ROUTE_UNKNOWN, UNROUTED } from "../../../base/problem/running_faults.ts";
import { after, EPOCH, type Instant, type Millis, NEVER } from "../../../base/time.ts";
import type { ClockPort, ProcessPort } from "../../../host/ports.ts";
import { callProvider, type ProviderTarget } from "./provider.ts";

/** A start waits at least this long for a provider that is slow. */
const WAIT_MS: Millis = 30_000;
/** The pauses between the attempts of a start. Later attempts come with the monitor. */
const PAUSES_MS: readonly Millis[] = [1000, 2000, 4000];
const ASSIGN_MS: Millis = 120_000;
const MONITOR_MS: Millis = 20_000;
/** After this many repairs in a row that no monitor has confirmed, the monitor itself is in doubt. */
const UNCONFIRMED_MAX = 3;
const BLIND_MONITOR =
  `${ROUTE_UNKNOWN}: its monitor denies every successful start, and may lack a permission`;

interface Route {
  /** Whether the provider's last answer was that it points here; null if there was none. */
  isHere: boolean | null;
  isBusy: boolean;
  dueAt: Instant;
  /** For the status; empty if all is well. */
  why: string;
  isRepaired: boolean;
  /** Counts the repairs since a monitor last found it here. */
  unconfirmed: number;
  mayAssign: () => boolean;
}

interface Round extends Pick<Route, "mayAssign"> {
  readonly intervalMs: Millis;
  readonly timeoutMs: Millis | null;
}

export class Routes {
  readonly #processes: ProcessPort;
  readonly #clock: ClockPort;
  readonly #routes = new Map<ResourceId, Route>();
  readonly #onNews: (id: ResourceId) => void;

  constructor(processes: ProcessPort, clock: ClockPort, onNews: (id: ResourceId) => void) {
    this.#processes = processes;
    this.#clock = clock;
    this.#onNews = onNews;
  }

  /** Assigns an address that is starting. `done` gets null, or why that has not succeeded yet. */
  claim(target: ProviderTarget, limitMs: Millis, done: (why: string | null) => void): void {
    const route = this.#add(target.id);
    route.isHere = false;
    route.why = `${UNROUTED}: it has not answered yet`;
    let isAwaited = true;
    const limit = this.#clock.timer(() => endWait());
    const endWait = () => {
      limit.set(NEVER);
      const wasAwaited = isAwaited;
      isAwaited = false;
      if (wasAwaited) done(route.why || null);
      this.#onNews(target.id);
    };
    const attempt = ([pauseMs, ...later]: readonly Millis[]) => {
      if (this.#routes.get(target.id) !== route) return endWait();
      this.#assign({ ...target, timeoutMs: Math.max(limitMs, ASSIGN_MS) }, route, () => {
        route.isBusy = !route.isHere && isAwaited && pauseMs !== undefined;
        route.dueAt = after(this.#clock.now(), 1000);
        if (!route.isBusy) return endWait();
        this.#clock.timer(() => attempt(later)).set(after(this.#clock.now(), pauseMs ?? 0));
      });
    };
    limit.set(after(this.#clock.now(), Math.max(limitMs, WAIT_MS)));
    route.isBusy = true;
    attempt(PAUSES_MS);
  }

  /** Returns what is known, and asks the provider again if that is due. */
  review(target: ProviderTarget, round: Round): { readonly why: string; readonly repair?: string } {
    const route = this.#routes.get(target.id) ?? this.#add(target.id);
    const { why, isRepaired } = route;
    route.isRepaired = false;
    route.mayAssign = round.mayAssign;
    if (!route.isBusy && this.#clock.now() >= route.dueAt) this.#verify(target, route, round);
    return { why, ...(isRepaired && { repair: "its provider routes it here again" }) };
  }

  /** Returns true if the address had a route. */
  forget(id: ResourceId): boolean {
    return this.#routes.delete(id);
  }

  forgetAll(): void {
    this.#routes.clear();
  }

  #add(id: ResourceId): Route {
    const route: Route = {
      isHere: null,
      isBusy: false,
      dueAt: EPOCH,
      why: "",
      isRepaired: false,
      unconfirmed: 0,
      mayAssign: () => false,
    };
    this.#routes.set(id, route);
    return route;
  }

  #verify(target: ProviderTarget, route: Route, { intervalMs, timeoutMs }: Round): void {
    const before = route.why;
    const end = () => {
      route.isBusy = false;
      // The addresses share a provider's rate limit, so those that need no repair take turns.
      const turns = route.isHere === false ? 1 : this.#routes.size;
      // News causes a monitor, which must not cause the next call.
      route.dueAt = after(this.#clock.now(), intervalMs * (turns - 0.5));
      if (route.why !== before || route.isRepaired) this.#onNews(target.id);
    };
    route.isBusy = true;
    const call = { ...target, verb: "monitor", timeoutMs: timeoutMs ?? MONITOR_MS } as const;
    callProvider(this.#processes, call, ({ failure, isElsewhere }) => {
      if (this.#routes.get(target.id) !== route) return;
      if (failure === null || isElsewhere) route.isHere = !isElsewhere;
      if (failure === null) route.unconfirmed = 0;
      if (route.isHere !== false) {
        route.why = failure === null ? "" : `${ROUTE_UNKNOWN}: ${failure}`;
        return end();
      }
      const isTold = route.why.startsWith(UNROUTED) || route.why === BLIND_MONITOR;
      if (!isTold) route.why = `${UNROUTED}: it names another host`;
      if (!route.mayAssign()) return end();
      this.#processes.renew(target.id);
      this.#assign({ ...target, timeoutMs: ASSIGN_MS }, route, () => {
        if (route.isHere && ++route.unconfirmed >= UNCONFIRMED_MAX) route.why = BLIND_MONITOR;
        else route.isRepaired = route.isHere === true;
        end();
      });
    });
  }

  #assign(call: ProviderTarget & { readonly timeoutMs: Millis }, route: Route, done: () => void) {
    callProvider(this.#processes, { ...call, verb: "start" }, ({ failure }) => {
      route.isHere = failure === null;
      route.why = failure === null ? "" : `${UNROUTED}: ${failure}`;
      done();
    });
  }
}
