/**
 * `deno task bench outage`: the outage that a client sees, under pentad, keepalived, Patroni and
 * Pacemaker. docs/reference/performance.md describes the method.
 *
 * @module
 */
import { FIFTH_RELEASE, SECOND_RELEASE } from "../../../mod/base/build/build.ts";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { builtRelease, releaseMissing } from "../../../tests/daemon/built.ts";
import { namespacesMissing } from "../../../tests/support/namespaces.ts";
import { executable } from "../../../tests/support/pentad_command.ts";
import { findMissing } from "../../../tests/twin/bed/bed.ts";
import { buildFile, BUILT_VARIABLE, UNPACKING } from "../../build/build_file.ts";
import { labMissing } from "../../lab/missing.ts";
import { must } from "../../lab/shell.ts";
import { refuseArguments } from "../../usage.ts";
import { measureCommits } from "./commits.ts";
import { type Commands, missingPackages, SETUPS } from "./contenders.ts";
import { reportDegradedPair } from "./degraded.ts";
import { MACHINE_WORDS, reportMachines } from "./machines/report.ts";
import { cgroupMount, Rig } from "./rig.ts";
import { type Cell, type Contender, SCENE_WORDS, selectCells, WORDS } from "./rows.ts";
import { Run, type RunOptions } from "./run.ts";
import { markdown, type Result, TITLES } from "./table.ts";

const ROUNDS = 10;
const COMMITS_CELLS = ["database-move", "standard", "patroni"];
const COUNT = /^[1-9]\d*$/;

/**
 * `words` may select cells, a whole `server`, a `guest`, the `commits` or the `degraded` pair, give
 * the number of rounds, and ask for the `log`.
 */
export async function benchOutage(words: readonly string[]): Promise<void> {
  const known = [...WORDS, ...MACHINE_WORDS, "commits", "degraded", "log"];
  const unknown = words.find((word) => !known.includes(word) && !COUNT.test(word));
  if (unknown !== undefined) {
    refuseArguments(`"${unknown}" is not a number of rounds, nor one of: ${known.join(", ")}`);
  }

  const rounds = Number(words.find((word) => COUNT.test(word)) ?? ROUNDS);
  const { cells, hasMachine, hasDegraded } = selectParts(words);
  const missing = await whatIsMissing(cells) ?? (hasDegraded ? labMissing() : null) ??
    (hasMachine ? await findMissing() ?? releaseMissing(FIFTH_RELEASE) : null);
  if (missing !== null) {
    console.error(`error: the outage cannot be measured: ${missing}`);
    Deno.exit(EXIT.failed);
  }

  using rig = Rig.open();
  // This comes first, because the cells redirect temporary files and builds into the rig.
  if (hasDegraded) await reportDegradedPair(rig.folder, rounds);

  const commands = await buildCommands(cells, rig.folder);
  const options = { rig, commands, rounds, showsLogs: words.includes("log") };
  const hasOutages = cells.length > 0 && !words.includes("commits");
  const results = hasOutages ? await reportOutages(cells, options) : [];
  if (hasMachine) await reportMachines(words, options, results);

  const databases = selectCells(COMMITS_CELLS);
  if (databases.every((cell) => cells.includes(cell))) {
    console.log(`\n${await measureCommits(databases, { rig, commands })}`);
  }
}

/** Without a word that selects something, everything is measured. */
function selectParts(words: readonly string[]) {
  const names = (some: readonly string[]) => words.some((word) => some.includes(word));
  const [namesMachine, namesDegraded] = [names(MACHINE_WORDS), names(["degraded"])];
  // Beside a whole server or a guest, the name of a contender alone selects no cells.
  const namesCells = names(["commits", ...namesMachine ? SCENE_WORDS : WORDS]);
  const isAll = !namesCells && !namesMachine && !namesDegraded;

  const cells = namesCells || isAll ? selectCells(names(["commits"]) ? COMMITS_CELLS : words) : [];
  if (namesCells && cells.length === 0) {
    refuseArguments("none of these contenders is in one of these rows");
  }
  return { cells, hasMachine: namesMachine || isAll, hasDegraded: namesDegraded || isAll };
}

async function reportOutages(
  cells: readonly Cell[],
  options: RunOptions,
): Promise<readonly Result[]> {
  const { rounds } = options;
  const results = await new Run(options).measure(cells);
  console.log(`\nSeconds without an answer: the median (and the worst) of ${rounds} rounds.\n`);
  console.log(`${markdown(results)}\n\n${settingsOf(cells)}`);
  if (results.some(isBad)) Deno.exitCode = EXIT.failed;
  return results;
}

async function whatIsMissing(cells: readonly Cell[]): Promise<string | null> {
  const packages = missingPackages(cells);
  if (packages.length > 0) return `run: apt-get install ${packages.join(" ")}`;
  if (cgroupMount() === null) return "cgroup2 is not mounted";
  const has = (wanted: Contender) => cells.some(({ contender }) => contender === wanted);
  const hasLab = cells.some(({ scene }) => scene.hosts === "lab");
  return await namespacesMissing() ?? (hasLab ? labMissing() : null) ??
    (has("release") ? releaseMissing(SECOND_RELEASE) : null) ??
    (has("0.4.0") ? releaseMissing(FIFTH_RELEASE) : null);
}

/** Builds the versions that the cells need, and lets them unpack themselves. */
async function buildCommands(cells: readonly Cell[], folder: string): Promise<Commands> {
  // An interrupted build leaves its files in the rig.
  Deno.env.set("TMPDIR", folder);
  const prepare = async (version: keyof Commands, build: () => Promise<string>) => {
    const cache = `${folder}/${version}`;
    const isNeeded = cells.some(({ contender }) => SETUPS[contender].version === version);
    if (!isNeeded) return { file: "", cache };
    const file = await Deno.realPath(await build());
    const said = await must("env", `PENTAD_CACHE=${cache}`, file, "version");
    console.error(`${version}: ${said.trim()}`);
    return { file, cache };
  };
  return {
    current: await prepare(
      "current",
      async () => {
        const file = executable() ?? await buildFile(`${folder}/pentad`, { flags: UNPACKING });
        // The package for a whole server is made from it.
        Deno.env.set(BUILT_VARIABLE, file);
        return file;
      },
    ),
    release: await prepare("release", () => builtRelease(SECOND_RELEASE)),
    "0.4.0": await prepare("0.4.0", () => builtRelease(FIFTH_RELEASE)),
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
