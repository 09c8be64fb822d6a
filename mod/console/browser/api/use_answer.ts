/** Loads a document for as long as a component shows it. @module */
import { useEffect, useRef, useState } from "preact/hooks";
import { send } from "./client.ts";
import { ageOf, now, pause } from "./clock.ts";
import { type ApiRequest, isTransient, type Problem, problemOf } from "./request.ts";

const RETRY_MS = 2000;
const CHECK_MS = 250;

/** Both are null until the first answer. A failure drops the document, which is then out of date. */
export interface Loaded<Answer> {
  readonly answer: Answer | null;
  readonly problem: Problem | null;
}

export interface LoadOptions {
  /** How often to ask again; default: never. */
  readonly everyMs?: number;
  readonly limitMs?: number;
  /** The document is loaded again when this changes. */
  readonly version?: unknown;
}

/** `request` must change nothing, because it is repeated. Null loads nothing. */
export function useAnswer<Answer>(
  request: ApiRequest | null,
  options: LoadOptions = {},
): Loaded<Answer> {
  const key = JSON.stringify(request);
  const [state, setState] = useState<Loaded<Answer> & { readonly key: string }>();
  const latest = useRef(options);
  latest.current = options;
  useEffect(() => {
    const ending = new AbortController();
    const report = (loaded: Loaded<Answer>) => {
      if (!ending.signal.aborted) setState({ ...loaded, key });
    };
    if (request !== null) void load(request, { latest, signal: ending.signal }, report);
    return () => ending.abort();
  }, [key]);
  return state?.key === key ? state : { answer: null, problem: null };
}

/** A new version does not interrupt a request: in a busy cluster, none would ever be answered. */
async function load<Answer>(
  request: ApiRequest,
  { latest, signal }: { readonly latest: { current: LoadOptions }; readonly signal: AbortSignal },
  report: (loaded: Loaded<Answer>) => void,
): Promise<void> {
  while (!signal.aborted) {
    const options = latest.current;
    let waitMs = options.everyMs ?? Infinity;
    try {
      report({ answer: await send(request, { ...options, signal }), problem: null });
    } catch (error) {
      const problem = problemOf(error);
      report({ answer: null, problem });
      if (isTransient(problem)) waitMs = RETRY_MS;
    }
    const answeredAt = now();
    const isDue = () => ageOf(answeredAt) >= waitMs || latest.current.version !== options.version;
    do await pause(CHECK_MS); while (!signal.aborted && !isDue());
  }
}
