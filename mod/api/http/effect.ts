/** What a request was, for the history, and whether it changed anything, for the client. @module */
import type { Call, Route } from "../route.ts";
import type { JsonReply } from "./first_answers.ts";

export const CHANGED_HEADER = "Pentad-Changed";

const NAME_CHARACTERS_MAX = 200;

type AnyCall = Call<unknown, unknown>;

/** Calls a route's handler, and says in a header whether the cluster has changed. */
export async function withEffect(each: Route, call: AnyCall): Promise<Response | JsonReply> {
  const answer = await each.handle(call);
  if (answer instanceof Response && each.changesNothing !== true && !isDryRun(call)) {
    answer.headers.set(CHANGED_HEADER, String(call.effect.changed ?? true));
  }
  return answer;
}

function isDryRun({ query, body }: AnyCall): boolean {
  const given = { ...query as object, ...body as object } as Record<string, unknown>;
  return given.dry_run === true || given["dry-run"] === "true" || given.commit === false;
}

/**
 * Names a request whose client gave no reason: by the command that sent it, or else by its route
 * and what it is about. The history shows the path of a changed file anyway.
 */
export function nameOf(
  { method, path }: Route,
  { request, parameters, body }: Pick<AnyCall, "request" | "parameters" | "body">,
): string {
  const command = request.headers.get("Pentad-Command");
  if (command === null && path.endsWith("{path}")) return `api ${method}`;
  const { id, name = id } = Object(body) as Readonly<Record<string, unknown>>;
  const address = path.replace(/\{(\w+)\}/g, (_, key) => parameters[key] ?? "");
  const text = command ?? `api ${method} ${address}${typeof name === "string" ? ` ${name}` : ""}`;
  return text.replace(/[^\x20-\x7e]/g, "?").slice(0, NAME_CHARACTERS_MAX);
}
