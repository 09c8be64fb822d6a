/** Follows an endless response, and keeps its newest lines. @module */
import { useEffect, useState } from "preact/hooks";
import { linesOf } from "./client.ts";
import { pause } from "./clock.ts";
import { type Problem, problemOf } from "./request.ts";

const LINES_MAX = 300;
/** A flood of lines is rendered at most this often. */
const RENDER_MS = 200;
const RETRY_MS = 2000;

export interface Followed<Item> {
  /** Each with a number that identifies it. */
  readonly items: readonly (readonly [number, Item])[];
  readonly problem: Problem | null;
}

export interface FollowOptions<Item> {
  /** While this is false the stream is closed, and its lines stay. */
  readonly isOn: boolean;
  /** Returns null for a line that is not shown. */
  parse(line: string): Item | null;
}

/** Each new connection replaces the lines, so that no gap or repetition goes unnoticed. */
export function useLines<Item>(path: string, { isOn, parse }: FollowOptions<Item>): Followed<Item> {
  const [followed, setFollowed] = useState<Followed<Item>>({ items: [], problem: null });
  useEffect(() => {
    const ending = new AbortController();
    if (isOn) void follow(path, { parse, signal: ending.signal }, setFollowed);
    return () => ending.abort();
  }, [path, isOn]);
  return followed;
}

async function follow<Item>(
  path: string,
  { parse, signal }: Pick<FollowOptions<Item>, "parse"> & { readonly signal: AbortSignal },
  report: (followed: Followed<Item>) => void,
): Promise<void> {
  let count = 0;
  while (!signal.aborted) {
    let items: Followed<Item>["items"] = [];
    let renderedAt = -Infinity;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const render = (problem: Problem | null = null) => {
      renderedAt = performance.now();
      if (!signal.aborted) report({ items, problem });
    };
    try {
      for await (const lines of linesOf(path, signal)) {
        const added = lines.flatMap((line) => parse(line) ?? []);
        items = [...items, ...added.map((item) => [count++, item] as const)].slice(-LINES_MAX);
        clearTimeout(timer);
        timer = setTimeout(render, renderedAt + RENDER_MS - performance.now());
      }
    } catch (error) {
      clearTimeout(timer);
      render(problemOf(error));
    }
    await pause(RETRY_MS);
  }
}
