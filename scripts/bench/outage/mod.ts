/**
 * `deno task bench outage`: the outage that a client sees, under pentad, keepalived, Patroni and
 * Pacemaker. docs/reference/performance.md describes the method.
 *
 * @module
 */
import { SECOND_RELEASE } from "../../../mod/base/build/build.ts";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { builtRelease, releaseMissing } from "../../../tests/daemon/built.ts";
import { namespacesMissing } from "../../../tests/support/namespaces.ts";
import { executable } from "../../../tests/support/pentad_command.ts";
import { buildFile, BUILT_VARIABLE, UNPACKING } from "../../build/build_file.ts";
import { labMissing } from "../../lab/missing.ts";
import { must } from "../../lab/shell.ts";
import { refuseArguments } from "../../usage.ts";
import { measureCommits } from "./commits.ts";
import { type Commands, missingPackages, SETUPS } from "./contenders.ts";
import { reportDegradedPair } from "./degraded.ts";
import { cgroupMount, Rig } from "./rig.ts";
import { type Cell, selectCells, WORDS } from "./rows.ts";
import { Run, type RunOptions } from "./run.ts";
import { markdown, type Result, TITLES } from "./table.ts";

const ROUNDS = 10;
const COMMITS_ROW = "database-move";
const COUNT = /^[1-9]\d*$/;

/** `words` may select cells, the `commits` or the `degraded` pair, give the number of rounds, and ask for the `log`. */
export async function benchOutage(words: readonly string[]): Promise<void> {
  const known = [...WORDS, "commits", "degraded", "log"];
  const unknown = words.find((word) => !known.includes(word) && !COUNT.test(word));
  if (unknown !== undefined) {
    refuseArguments(`"${unknown}" is not a number of rounds, nor one of: ${known.join(", ")}`);
  }

  const rounds = Number(words.find((word) => COUNT.test(word)) ?? ROUNDS);
  const namesCells = words.some((word) => word === "commits" || WORDS.includes(word));
  const namesDegraded = words.includes("degraded");
  const hasCells = namesCells || !namesDegraded;
  const hasDegraded = namesDegraded || !namesCells;
  const cells = hasCells ? selectCells(words.includes("commits") ? [COMMITS_ROW] : words) : [];
  if (hasCells && cells.length === 0) {
    refuseArguments("none of these contenders is in one of these rows");
  }
  const missing = await whatIsMissing(cells) ?? (hasDegraded ? labMissing() : null);
  if (missing !== null) {
    console.error(`error: the outage cannot be measured: ${missing}`);
    Deno.exit(EXIT.failed);
  }

  using rig = Rig.open();
  // This comes first, because the cells redirect temporary files and builds into the rig.
  if (hasDegraded) await reportDegradedPair(rig.folder, rounds);
  if (!hasCells) return;

  const databases = selectCells([COMMITS_ROW]);
  const commands = await buildCommands(cells, rig.folder);
  if (!words.includes("commits")) {
    await reportOutages(cells, { rig, commands, rounds, showsLogs: words.includes("log") });
  }
  if (databases.every((cell) => cells.includes(cell))) {
    console.log(`\n${await measureCommits(databases, { rig, commands })}`);
  }
}

async function reportOutages(cells: readonly Cell[], options: RunOptions): Promise<void> {
  const { rounds } = options;
  const results = await new Run(options).measure(cells);
  console.log(`\nSeconds without an answer: the median (and the worst) of ${rounds} rounds.\n`);
  console.log(`${markdown(results)}\n\n${settingsOf(cells)}`);
  if (results.some(isBad)) Deno.exitCode = EXIT.failed;
}

async function whatIsMissing(cells: readonly Cell[]): Promise<string | null> {
  const packages = missingPackages(cells);
  if (packages.length > 0) return `run: apt-get install ${packages.join(" ")}`;
  if (cgroupMount() === null) return "cgroup2 is not mounted";
  const hasRelease = cells.some(({ contender }) => contender === "release");
  const hasLab = cells.some(({ scene }) => scene.hosts === "lab");
  return await namespacesMissing() ?? (hasLab ? labMissing() : null) ??
    (hasRelease ? releaseMissing(SECOND_RELEASE) : null);
}

/** Builds the versions that the cells need, and lets them unpack themselves. */
async function buildCommands(cells: readonly Cell[], folder: string): Promise<Commands> {
  // An interrupted build leaves its files in the rig.
  Deno.env.set("TMPDIR", folder);
  const prepare = async (version: keyof Commands, build: () => Promise<string>) => {
    if (!cells.some(({ contender }) => SETUPS[contender].version === version)) return [];
    const command = [
      "env",
      `PENTAD_CACHE=${folder}/${version}`,
      await Deno.realPath(await build()),
    ];
    console.error(`${version}: ${(await must(...command, "version")).trim()}`);
    return command;
  };
  return {
    current: await prepare(
      "current",
      async () => {
        const file = executable() ?? await buildFile(`${folder}/pentad`, { flags: UNPACKING });
        // The sites with systemd copy it from there.
        Deno.env.set(BUILT_VARIABLE, file);
        return file;
      },
    ),
    release: await prepare("release", () => builtRelease(SECOND_RELEASE)),
  };
}

function settingsOf(cells: readonly Cell[]): string {
  const lines = [...new Set(cells.map(({ contender }) => contender))]
    .map((contender) => `| ${TITLES[contender]} | ${SETUPS[contender].settings} |`);
  return ["| | settings |", "|---|---|", ...lines].join("\n");
}

/** A missed bound is a result. A failed cell is not, and pentad must never break its promise. */
function isBad({ cell, rounds, hasFailed }: Result): boolean {
  const isBroken = rounds.some(({ lostWrites, doubleAnswers }) => lostWrites + doubleAnswers > 0);
  return hasFailed || (isBroken && SETUPS[cell.contender].version === "current");
}
