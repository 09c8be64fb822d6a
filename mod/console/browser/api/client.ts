/** Sends requests with the session's token. Nothing else in the page uses the network. @module */
import { ApiError, type ApiRequest, type Problem } from "./request.ts";

const TOKEN_KEY = "pentad.token";
const SESSION_ENDS = ["console.login-required", "console.link-required"];
const LIMIT_MS = 30_000;

/** Receives a `CustomEvent<Problem>` of the type "end" when the server refuses the token. */
export const sessionEvents = new EventTarget();

export interface SendOptions {
  readonly signal?: AbortSignal;
  readonly limitMs?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The token belongs to this tab, and ends with it. */
export function setToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(TOKEN_KEY);
  else sessionStorage.setItem(TOKEN_KEY, token);
}

/** Returns the JSON of the answer. Throws an {@link ApiError}. */
export async function send<Answer>(
  request: ApiRequest,
  options: SendOptions = {},
): Promise<Answer> {
  const { signal, limitMs = LIMIT_MS } = options;
  const limit = AbortSignal.timeout(limitMs);
  const either = signal === undefined ? limit : AbortSignal.any([signal, limit]);
  const response = await open(request, { ...options, signal: either });
  return await response.json().catch(noAnswer);
}

/** Yields the complete lines of a stream as they arrive. Throws an {@link ApiError}. */
export async function* linesOf(path: string, signal: AbortSignal): AsyncGenerator<string[]> {
  const { body } = await open({ method: "GET", path }, { signal });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  while (reader !== undefined) {
    const { done, value } = await reader.read().catch(noAnswer);
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop() ?? "";
    yield lines;
  }
}

async function open({ method, path, body }: ApiRequest, options: SendOptions): Promise<Response> {
  const headers = new Headers(options.headers);
  const token = sessionStorage.getItem(TOKEN_KEY);
  if (token !== null) headers.set("Authorization", `Bearer ${token}`);
  if (body !== undefined) headers.set("Content-Type", "application/json");
  const response = await fetch(path, {
    method,
    headers,
    body: body === undefined ? null : JSON.stringify(body),
    cache: "no-store",
    signal: options.signal ?? null,
  }).catch(noAnswer);
  if (response.ok) return response;
  // A proxy in between answers in a format of its own.
  if (!response.headers.get("Content-Type")?.includes("problem+json")) {
    noAnswer(new Error(`HTTP status ${response.status}`));
  }
  const problem: Problem = await response.json().catch(noAnswer);
  if (SESSION_ENDS.includes(problem.code ?? "")) {
    sessionEvents.dispatchEvent(new CustomEvent("end", { detail: problem }));
  }
  throw new ApiError(problem);
}

function noAnswer(error: Error): never {
  const reason = error instanceof TypeError ? "the connection failed" : error.message;
  throw new ApiError({
    title: "No answer",
    why: error.name === "TimeoutError" ? "the node did not answer in time" : reason,
    remedy: "check the network, or open the console on another node",
    code: null,
  });
}
