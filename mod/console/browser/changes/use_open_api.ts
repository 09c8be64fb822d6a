/** Loads the API's description, which is large, only when a form needs it. @module */
import { get } from "../api/request.ts";
import { type Loaded, useAnswer } from "../api/use_answer.ts";
import { useConsole } from "../shell/context.ts";
import type { OpenApi } from "./fields.ts";

const OPEN_API = get("/v1/openapi.json");

/** By the version of the node that served it. */
const known = new Map<string | undefined, OpenApi>();

export function useOpenApi(): Loaded<OpenApi> {
  const version = useConsole().status.nodes.find(({ self }) => self)?.version;
  const { answer, problem } = useAnswer<OpenApi>(known.has(version) ? null : OPEN_API);
  if (answer !== null) known.set(version, answer);
  return { answer: known.get(version) ?? null, problem };
}
