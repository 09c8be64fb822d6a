/** The outage of a whole server and of a guest, under this version and under 0.4.0, in turns. @module */
import { FIFTH_RELEASE } from "../../../../mod/base/build/build.ts";
import { EXIT } from "../../../../mod/base/problem/exit.ts";
import { finishAll } from "../../../../tests/twin/bed/bed.ts";
import { buildPackage, buildReleasedPackage } from "../../../../tests/twin/packages.ts";
import type { RunOptions } from "../run.ts";
import { formatRatio, formatTable, formatTimes, medianMs, type Result, seconds } from "../table.ts";
import { GuestPair } from "./guest_pair.ts";
import type { MachineFault, MachinePair, MachineRound } from "./pair.ts";
import { ServerPair } from "./server_pair.ts";

interface Machine {
  /** The word that selects all of its rows. */
  readonly name: string;
  readonly title: string;
  /** The word that selects each fault. */
  readonly faults: Readonly<Record<string, MachineFault>>;
  open(deb: string): Promise<MachinePair>;
}

const MACHINES: readonly Machine[] = [
  {
    name: "server",
    title: "a whole server",
    faults: { "server-move": "planned move", "server-cut": "power cut" },
    open: (deb) => ServerPair.open(deb),
  },
  {
    name: "guest",
    title: "a guest",
    faults: { "guest-cut": "power cut" },
    open: (deb) => GuestPair.open(deb),
  },
];

export const MACHINE_WORDS: readonly string[] = MACHINES.flatMap((
  { name, faults },
) => [name, ...Object.keys(faults)]);

const VERSIONS = ["standard", "0.4.0"] as const;
type Version = typeof VERSIONS[number];
/** Two nodes take turns, and pentad distrusts a node after its third loss in ten minutes. */
const POWER_CUTS_MAX = 4;
const START_BOUND_MS = 11_500;
const BOOT_FACTOR = 1.2;
const MOVE_BOUND = 0.55;

interface MachineResult extends MachineRound {
  readonly version: Version;
  readonly fault: MachineFault;
}

/** `cells` may have nginx with `recover_on storage`, which sets the bound for a power cut. */
export async function reportMachines(
  words: readonly string[],
  options: RunOptions,
  cells: readonly Result[],
): Promise<void> {
  const named = VERSIONS.filter((version) => words.includes(version));
  const debs = new Map<Version, string>();
  for (const version of named.length > 0 ? named : VERSIONS) {
    debs.set(version, await providePackage(version, options.rig.folder));
  }
  const nginx = cells.find(({ cell }) =>
    cell.contender === "storage" && cell.scene.name === "nginx-cut"
  );

  for (const machine of MACHINES) {
    const faults = selectFaults(machine, words);
    if (faults.length === 0) continue;
    const results = await measure({ machine, faults, debs }, options);

    console.log("\nSeconds: the median (and the worst) of the rounds.\n");
    console.log(formatMachineTable(machine, results, medianMs(nginx?.rounds ?? [])));
    const lost = results.reduce((sum, { lostWrites }) => sum + lostWrites, 0);
    console.log(`\nConfirmed writes that were lost: ${lost || "none"}.`);
    if (lost > 0) Deno.exitCode = EXIT.failed;
  }
}

function providePackage(version: Version, folder: string): Promise<string> {
  return version === "standard"
    ? buildPackage(Deno.makeTempDirSync({ dir: folder }))
    : buildReleasedPackage(folder, FIFTH_RELEASE);
}

/** Without a word that names a machine or a fault, all are measured. */
function selectFaults({ name, faults }: Machine, words: readonly string[]): MachineFault[] {
  const isAll = words.includes(name) || !words.some((word) => MACHINE_WORDS.includes(word));
  return Object.entries(faults).filter(([word]) => isAll || words.includes(word))
    .map(([, fault]) => fault);
}

async function measure(
  { machine, faults, debs }: {
    readonly machine: Machine;
    readonly faults: readonly MachineFault[];
    readonly debs: ReadonlyMap<Version, string>;
  },
  { rig, rounds, showsLogs }: RunOptions,
): Promise<readonly MachineResult[]> {
  await using cleanup = new AsyncDisposableStack();
  const pairs = new Map<Version, MachinePair>();
  for (const [version, deb] of debs) {
    const pair = cleanup.adopt(await machine.open(deb), (each) => each.close());
    rig.outside.add(pair);
    cleanup.defer(() => void rig.outside.delete(pair));
    if (showsLogs) cleanup.defer(async () => console.error(await pair.bed.collectEvidence()));
    pairs.set(version, pair);
  }
  await finishAll([...pairs.values()].map((pair) => pair.protect()));

  const results: MachineResult[] = [];
  for (const fault of faults) {
    const count = fault === "power cut" ? Math.min(rounds, POWER_CUTS_MAX) : rounds;
    for (let at = 0; at < count; at++) {
      for (const [version, pair] of pairs) {
        const round = await pair.measure(fault, (at + Math.random()) / count);
        console.error(`${machine.title}, ${fault}, ${version}: ${describe(round)}`);
        results.push({ ...round, version, fault });
      }
    }
  }
  return results;
}

function describe({ outageMs, pauseMs, bootMs, lostWrites }: MachineRound): string {
  return `${seconds(outageMs)} s, pause ${seconds(pauseMs)} s, boot ${seconds(bootMs)} s, ` +
    `${lostWrites} lost, load ${Deno.loadavg()[0]?.toFixed(1)}`;
}

/** Returns the Markdown table. `nginxMs` is NaN if nginx was not measured. */
function formatMachineTable(
  machine: Machine,
  results: readonly MachineResult[],
  nginxMs: number,
): string {
  type Phase = Exclude<keyof MachineRound, "lostWrites">;
  const times = (fault: MachineFault, phase: Phase, version: Version) =>
    results.filter((each) => each.fault === fault && each.version === version)
      .map((each) => ({ outageMs: each[phase] }));
  const line = (
    title: string,
    fault: MachineFault,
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
  return formatTable([machine.title, "pentad", "0.4.0", "ratio", "wanted, at most"], [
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
