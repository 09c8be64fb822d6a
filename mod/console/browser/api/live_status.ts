/**
 * Polls the status, and knows whether it is current. A dead host closes no connection, so only the
 * age of the last answer can tell.
 *
 * @module
 */
import { useEffect, useState } from "preact/hooks";
import type { StatusDocument } from "../../../node/view.ts";
import { send } from "./client.ts";
import { ageOf, type Moment, now, pause, useClocked } from "./clock.ts";
import { get, type Problem, problemOf } from "./request.ts";

const STATUS = get("/v1/status?advice=true");
const POLL_MS = 1000;
const LIMIT_MS = 5000;
/** An older status is not shown as live. */
const FRESH_MS = 4000;

interface Polled {
  /** The age counts from the request, because the answer may have been slow to arrive. */
  readonly last: { readonly status: StatusDocument; readonly askedAt: Moment } | null;
  /** Why the latest request failed; null if it did not. */
  readonly problem: Problem | null;
}

export interface LiveStatus extends Polled {
  readonly isLive: boolean;
}

export function useLiveStatus(): LiveStatus {
  const [polled, setPolled] = useState<Polled>({ last: null, problem: null });
  useEffect(() => {
    const ending = new AbortController();
    void poll(ending.signal, setPolled);
    return () => ending.abort();
  }, []);
  const { last, problem } = polled;
  const isLive = useClocked(() =>
    last !== null && problem === null && ageOf(last.askedAt) < FRESH_MS
  );
  return { last, problem, isLive };
}

async function poll(signal: AbortSignal, report: (polled: Polled) => void): Promise<void> {
  let last: Polled["last"] = null;
  while (!signal.aborted) {
    const askedAt = now();
    try {
      last = { status: await send(STATUS, { signal, limitMs: LIMIT_MS }), askedAt };
      report({ last, problem: null });
    } catch (error) {
      report({ last, problem: problemOf(error) });
    }
    await pause(POLL_MS - ageOf(askedAt));
  }
}
