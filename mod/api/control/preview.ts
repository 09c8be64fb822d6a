/** `/v1/preview`: the dry run of the changes that edit files and have none of their own. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { unifiedHunks } from "../../config/mod.ts";
import { readJson, readQuery } from "../http/body.ts";
import { fits } from "../http/no_route.ts";
import { type Call, json, NOTHING, type Route, route } from "../route.ts";
import { readText, type TextUpdate } from "../transact.ts";

/** The routes that change the cluster only through `updateFile`. */
export const PREVIEWED = new RegExp(
  "^/v1/(ha/(resources|groups|rules)(/\\{\\w+\\}(/migrate)?)?|ha/(arm|disarm)|" +
    "nodes/\\{name\\}/maintenance)$",
);

const BODY = z.lazy(() =>
  z.strictObject({
    method: z.enum(["POST", "PATCH", "DELETE"]),
    path: z.string().max(1024).meta({
      description: "With its query: of a resource, a group or a rule, their move, arm, disarm, " +
        "or a node's maintenance",
    }),
    body: z.record(z.string(), z.unknown()).optional(),
  })
);

/** Ends a handler at the point where it would write. */
class WouldWrite extends Error {
  readonly files: readonly TextUpdate[];

  constructor(files: readonly TextUpdate[]) {
    super("A preview writes nothing");
    this.files = files;
  }
}

/** `routes` are those among which the previewed one is looked up. */
export function previewRoute(routes: readonly Route[]): Route {
  return route({
    method: "POST",
    path: "/v1/preview",
    changesNothing: true,
    summary:
      "Makes the checks of another request, and returns what it would write; a container's " +
      "image is fetched",
    body: BODY,
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.preview/1"),
          files: z.array(z.strictObject({ path: z.string(), diff: z.string() })).meta({
            description: "Unified diffs; none if everything is as requested already",
          }),
        })
      ),
    },
    problems: [...new Set(routes.filter(isPreviewed).flatMap(({ problems = [] }) => problems))],
    async handle(call) {
      const files = (await writesOf(call, routes)).map(({ path, text }) => ({
        path,
        diff: `--- a/${path}\n+++ b/${path}\n${unifiedHunks(readText(call, path), text)}`,
      }));
      return json({ schema: "pentad.preview/1", files });
    },
  });
}

function isPreviewed({ method, path }: Route): boolean {
  return method !== "GET" && PREVIEWED.test(path);
}

async function writesOf(
  call: Call<unknown, z.infer<typeof BODY>>,
  routes: readonly Route[],
): Promise<readonly TextUpdate[]> {
  const { method, path: target, body = {} } = call.body;
  const [path = ""] = target.split("?");
  const found = routes.find((each) =>
    isPreviewed(each) && each.method === method && fits(each.path, path)
  );
  if (found === undefined) {
    const why = `${method} ${path.slice(0, 200)} has no preview; see whether it takes dry_run`;
    throw new ProblemError("api.bad-request", why);
  }
  const request = new Request(`http://localhost${target}`, { method, body: JSON.stringify(body) });
  try {
    await found.handle({
      ...call,
      request,
      parameters: parametersIn(found.path, path),
      query: readQuery(target, found.query ?? NOTHING),
      body: typeof found.body === "object" ? await readJson(request, found.body) : undefined,
      mayBeRetry: false,
      effect: {},
      beforeWrite(files) {
        throw new WouldWrite(files);
      },
    });
    return [];
  } catch (error) {
    if (error instanceof WouldWrite) return error.files;
    throw error;
  }
}

function parametersIn(pattern: string, path: string): Record<string, string> {
  const given = path.split("/");
  try {
    return Object.fromEntries(
      pattern.split("/").flatMap((part, at) =>
        part.startsWith("{") ? [[part.slice(1, -1), decodeURIComponent(given[at] ?? "")]] : []
      ),
    );
  } catch (cause) {
    throw new ProblemError("api.bad-request", '"path" has an invalid escape', { cause });
  }
}
