/** The outage of a whole server, under this version and under 0.4.0, in turns. @module */
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { finishAll } from "../../../tests/twin/bed/bed.ts";
import { buildPackage, buildReleasedPackage } from "../../../tests/twin/packages.ts";
import type { RunOptions } from "./run.ts";
import { type ServerFault, ServerPair, type ServerRound } from "./server_pair.ts";
import { formatRatio, formatTable, formatTimes, medianMs, type Result, seconds } from "./table.ts";

const FAULTS = { "server-move": "planned move", "server-cut": "power cut" } as const;
export const SERVER_WORDS: readonly string[] = ["server", ...Object.keys(FAULTS)];

const VERSIONS = ["standard", "0.4.0"] as const;
type Version = typeof VERSIONS[number];
/** Two nodes take turns, and pentad distrusts a node after its third loss in ten minutes. */
const POWER_CUTS_MAX = 4;
const START_BOUND_MS = 11_500;
const BOOT_FACTOR = 1.2;
const MOVE_BOUND = 0.55;

export interface ServerResult extends ServerRound {
  readonly version: Version;
  readonly fault: ServerFault;
}

/** `cells` may have nginx with `recover_on storage`, which sets the bound for a power cut. */
export async function reportWholeServer(
  words: readonly string[],
  options: RunOptions,
  cells: readonly Result[],
): Promise<void> {
  const choose = <Name extends string>(names: readonly Name[]) => {
    const named = names.filter((name) => words.includes(name));
    return named.length > 0 ? named : names;
  };
  const faults = choose(["server-move", "server-cut"]).map((word) => FAULTS[word]);
  const results = await measure(choose(VERSIONS), faults, options);

  const nginx = cells.find(({ cell }) => cell.contender === "storage");
  console.log("\nSeconds: the median (and the worst) of the rounds.\n");
  console.log(formatServerTable(results, medianMs(nginx?.rounds ?? [])));
  const lost = results.reduce((sum, { lostWrites }) => sum + lostWrites, 0);
  console.log(`\nConfirmed writes that were lost: ${lost || "none"}.`);
  if (lost > 0) Deno.exitCode = EXIT.failed;
}

async function measure(
  versions: readonly Version[],
  faults: readonly ServerFault[],
  { rig, rounds, showsLogs }: RunOptions,
): Promise<readonly ServerResult[]> {
  await using cleanup = new AsyncDisposableStack();
  const pairs = new Map<Version, ServerPair>();
  for (const version of versions) {
    const deb = version === "standard"
      ? await buildPackage(Deno.makeTempDirSync({ dir: rig.folder }))
      : await buildReleasedPackage(rig.folder, FIFTH_RELEASE);
    const pair = cleanup.adopt(await ServerPair.open(deb), (each) => each.close());
    rig.outside.add(pair);
    cleanup.defer(() => void rig.outside.delete(pair));
    if (showsLogs) cleanup.defer(async () => console.error(await pair.bed.collectEvidence()));
    pairs.set(version, pair);
  }
  await finishAll([...pairs.values()].map((pair) => pair.protect()));

  const results: ServerResult[] = [];
  for (const fault of faults) {
    const count = fault === "power cut" ? Math.min(rounds, POWER_CUTS_MAX) : rounds;
    for (let at = 0; at < count; at++) {
      for (const [version, pair] of pairs) {
        const round = await pair.measure(fault, (at + Math.random()) / count);
        console.error(`whole server, ${fault}, ${version}: ${describe(round)}`);
        results.push({ ...round, version, fault });
      }
    }
  }
  return results;
}

function describe({ outageMs, pauseMs, bootMs, lostWrites }: ServerRound): string {
  return `${seconds(outageMs)} s, pause ${seconds(pauseMs)} s, boot ${seconds(bootMs)} s, ` +
    `${lostWrites} lost, load ${Deno.loadavg()[0]?.toFixed(1)}`;
}

/** Returns the Markdown table. `nginxMs` is NaN if nginx was not measured. */
export function formatServerTable(results: readonly ServerResult[], nginxMs: number): string {
  type Phase = Exclude<keyof ServerRound, "lostWrites">;
  const times = (fault: ServerFault, phase: Phase, version: Version) =>
    results.filter((each) => each.fault === fault && each.version === version)
      .map((each) => ({ outageMs: each[phase] }));
  const line = (
    title: string,
    fault: ServerFault,
    phase: Phase,
    bound?: number | { ms: number },
  ) => {
    const [own = [], before = []] = VERSIONS.map((version) => times(fault, phase, version));
    if (own.length + before.length === 0) return [];
    const ratioBound = typeof bound === "number" ? bound : undefined;
    const [ratio = "", verdict = ""] = formatRatio(
      medianMs(own) / medianMs(before),
      "0.4.0",
      ratioBound,
    );
    const wanted = typeof bound === "object" ? judgeTime(medianMs(own), bound.ms) : verdict;
    return [[title, formatTimes(own), formatTimes(before), ratio, wanted]];
  };

  const servedMs = nginxMs + BOOT_FACTOR * medianMs(times("power cut", "bootMs", "standard"));
  return formatTable(["a whole server", "pentad", "0.4.0", "ratio", "wanted, at most"], [
    ...line("planned move", "planned move", "outageMs"),
    ...line("the same, without its own shutdown and boot", "planned move", "pauseMs", MOVE_BOUND),
    ...line("power cut, until its start begins", "power cut", "startMs", { ms: START_BOUND_MS }),
    ...line("power cut, until a client is served", "power cut", "outageMs", { ms: servedMs }),
    ...line("its own boot after a power cut", "power cut", "bootMs"),
  ]);
}

function judgeTime(ms: number, boundMs: number): string {
  if (Number.isNaN(ms + boundMs)) return "unknown";
  return `${seconds(boundMs)}: ${ms <= boundMs ? "met" : "**missed**"}`;
}
