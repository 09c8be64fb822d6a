/** JSON responses with a list of thousands of items. @module */
import { SLICE_ITEMS } from "../../base/slices.ts";
import { json } from "../route.ts";
import { inTurns } from "../turns.ts";

/**
 * Returns `document` as a JSON response, with `items` as the value of its key `name`. The list is
 * formatted in slices, and other requests are answered in between.
 */
export async function jsonWithList(
  document: Readonly<Record<string, unknown>>,
  name: string,
  items: Iterable<unknown>,
): Promise<Response> {
  const pieces: string[] = [];
  await inTurns(function* () {
    let slice: unknown[] = [];
    const write = () => {
      if (slice.length > 0) pieces.push(JSON.stringify(slice).slice(1, -1));
      slice = [];
    };
    for (const item of items) {
      slice.push(item);
      if (slice.length < SLICE_ITEMS) continue;
      write();
      yield;
    }
    write();
  }());
  const { headers, status } = json(null);
  const known = Object.entries(document).filter(([, value]) => value !== undefined);
  const members = known.map(([key, value]) =>
    `${JSON.stringify(key)}:${key === name ? `[${pieces.join(",")}]` : JSON.stringify(value)}`
  );
  return new Response(`{${members.join(",")}}\n`, { headers, status });
}
