/** Sends a request once, and again only when the user asks. @module */
import { useEffect, useState } from "preact/hooks";
import { BEGUN, perform, type Performance } from "../api/perform.ts";
import type { ApiRequest } from "../api/request.ts";

/** Leaving the dialog stops the following, but not the operation. */
export function usePerformance(
  request: ApiRequest | null,
  headers: Readonly<Record<string, string>> = {},
): Performance & { retry(): void } {
  const [performance, setPerformance] = useState(BEGUN);
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const ending = new AbortController();
    if (request !== null) void perform(request, { headers, signal: ending.signal }, setPerformance);
    return () => ending.abort();
  }, [attempt]);
  const retry = () => {
    setPerformance(BEGUN);
    setAttempt(attempt + 1);
  };
  return { ...performance, retry };
}
