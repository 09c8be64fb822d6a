/** Simulates a process that is killed at its nth change to the file system. */

/** Functions that change files. */
const CHANGES = [
  ...["writeTextFileSync", "copyFileSync", "chmodSync", "renameSync", "symlinkSync", "removeSync"],
  ...["mkdirSync"],
] as const;
type Change = (...args: unknown[]) => unknown;

/** Thrown at the point where the process would have been killed. */
export class Killed extends Error {}

/**
 * Runs `body`, but skips its change number `at` (counted from 1) and all later ones; if that
 * change writes a file, half of it is written. Then calls `kill`, and throws {@link Killed} if that
 * returns. Returns whether there were that many changes.
 */
export async function cutAt(
  at: number,
  body: () => Promise<unknown>,
  kill: () => void = () => {},
): Promise<boolean> {
  const real = Deno as unknown as Record<string, Change>;
  const kept = CHANGES.map((name) => [name, real[name] as Change] as const);
  let count = 0;
  for (const [name, change] of kept) {
    real[name] = (...args) => {
      count++;
      if (count === at) half(name, args, change);
      if (count < at) return change(...args);
      kill();
      throw new Killed();
    };
  }
  try {
    await body();
  } finally {
    for (const [name, change] of kept) real[name] = change;
  }
  return count >= at;
}

function half(name: typeof CHANGES[number], args: readonly unknown[], change: Change): void {
  if (name === "writeTextFileSync") {
    const [path, text, ...rest] = args as [string, string];
    change(path, text.slice(0, text.length / 2), ...rest);
  }
  if (name === "copyFileSync") {
    change(...args);
    const to = args[1] as string;
    Deno.truncateSync(to, Deno.statSync(to).size / 2);
  }
}
