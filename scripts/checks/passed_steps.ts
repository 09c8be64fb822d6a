/**
 * Remembers which steps of a run have passed, so that a run of many hours can go on after an
 * interruption or a repair. The file has the seed in its first line, and then a line for each step.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { readableText } from "../../mod/host/linux/fs/readable.ts";
import { reportOf } from "./report.ts";
import type { Step, StepResult } from "./steps.ts";

export class PassedSteps {
  readonly seed: number;
  readonly #path: string;
  readonly #commit = describeCommit();
  /** The commit at which each step has passed, by the step's digest. */
  readonly #commits = new Map<string, string>();

  private constructor(path: string, seed: number) {
    this.#path = path;
    this.seed = seed;
  }

  /** Reads the file, or creates it with `newSeed`. Returns null if it is some other file. */
  static open(path: string, newSeed: number): PassedSteps | null {
    if (!readableText(path)) Deno.writeTextFileSync(path, `seed ${newSeed}\n`, { append: true });
    const text = Deno.readTextFileSync(path);
    const [, seed] = /^seed (\d+)\s/.exec(text.trimStart()) ?? [];
    if (seed === undefined) return null;

    const passed = new PassedSteps(path, Number(seed));
    for (const [, digest = "", commit = ""] of text.matchAll(/^(\w+) (\S+) /gm)) {
      passed.#commits.set(digest, commit);
    }
    return passed;
  }

  findCommit(step: Step): string | undefined {
    return this.#commits.get(digestStep(step));
  }

  /** Records a step, unless it has failed, or has skipped a test that this machine could run. */
  add(result: StepResult): void {
    if (reportOf([result], { strict: true, uncovered: [] }).failed > 0) return;
    const line = `${digestStep(result.step)} ${this.#commit} ${result.step.name}\n`;
    Deno.writeTextFileSync(this.#path, line, { append: true });
  }
}

/** With other files or seeds, a step of the same name is another step. */
function digestStep(step: Step): string {
  const words = [step.name, ...step.arguments].join("\0");
  return createHash("sha256").update(words).digest("hex").slice(0, 12);
}

function describeCommit(): string {
  const args = ["describe", "--always", "--dirty"];
  const { stdout } = new Deno.Command("git", { args }).outputSync();
  return new TextDecoder().decode(stdout).trim() || "unknown";
}
