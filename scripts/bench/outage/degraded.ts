/**
 * The outage of a pair that loses a part, beside one plain server and beside the last release. It plays
 * the scenes of the booted site, whose own judge ignores times, and holds their gaps against bounds.
 *
 * @module
 */
import { RELEASES } from "../../../mod/base/build/build.ts";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { describeResult, playScene, type SceneResult } from "../../../tests/lab/booted/play.ts";
import type { SceneName } from "../../../tests/lab/booted/scenes.ts";
import { BootedSite } from "../../../tests/lab/booted/site.ts";
import { type ClientGaps, REQUEST_MS } from "../../../tests/lab/booted/stage.ts";
import { buildPackage, buildReleasedPackage } from "../../../tests/twin/packages.ts";
import { formatTable, medianMs, seconds } from "./table.ts";

interface DegradedRow {
  readonly title: string;
  readonly scene: SceneName;
  /** The scene in which the last release sets the bound. Without one, the plain server sets it. */
  readonly releasedScene?: SceneName;
  /** How much longer than that reference the gap may be. */
  readonly marginMs: number;
}

const SERVICES = ["nginx", "postgresql"] as const;
/** Each end of a gap is known only to within one request. */
const RESOLUTION_MS = 2 * REQUEST_MS;

const ROWS: readonly DegradedRow[] = [
  {
    title: "no standby, and the witness dies",
    scene: "standby-then-witness",
    marginMs: RESOLUTION_MS,
  },
  {
    title: "no witness, and the standby dies",
    scene: "witness-then-standby",
    releasedScene: "standby-cut",
    marginMs: RESOLUTION_MS,
  },
  { title: "the switch is away for 20 s", scene: "switch-20", marginMs: 5000 },
  { title: "the switch is away for 90 s", scene: "switch-90", marginMs: 5000 },
  { title: "power cut", scene: "power-cut", releasedScene: "power-cut", marginMs: RESOLUTION_MS },
];

/** Measures the last release and then this version on one site, and prints the table. */
export async function reportDegradedPair(folder: string, rounds: number): Promise<void> {
  const release = RELEASES.at(-1);
  if (release === undefined) throw new Error("There is no release to compare with");
  const deb = await buildPackage(folder);

  const site = await BootedSite.make({ deb: await buildReleasedPackage(folder, release) });
  try {
    await site.protect(SERVICES);
    const released = await playRounds(site, ROWS.flatMap((row) => row.releasedScene ?? []), rounds);
    await site.replacePackage(deb);
    const current = await playRounds(site, ROWS.map(({ scene }) => scene), rounds);

    console.log(`\nSeconds without a confirmed write: the median of ${rounds} rounds.\n`);
    console.log(formatDegradedTable(current, released));
  } finally {
    site.hangUp();
    await site.lab.close();
  }
}

/** Returns the Markdown table, with a line for each row and service. */
export function formatDegradedTable(
  current: readonly SceneResult[],
  released: readonly SceneResult[],
): string {
  const head = [
    "a pair that loses a part",
    "pentad",
    "one plain server",
    "last release",
    "wanted, at most",
  ];
  const lines = ROWS.flatMap(({ title, scene, releasedScene, marginMs }) =>
    SERVICES.map((service) => {
      const own = findMedian(current, scene, service);
      const plain = findMedian(current, scene, "plain");
      const before = findMedian(released, releasedScene, service);
      const bound = (releasedScene === undefined ? plain : before) + marginMs;
      const verdict = Number.isNaN(own + bound) ? "unknown" : own <= bound ? "met" : "**missed**";
      return [
        `${title}, ${service}`,
        ...[own, plain, before].map(formatGap),
        `${formatGap(bound)}: ${verdict}`,
      ];
    })
  );
  return formatTable(head, lines);
}

async function playRounds(
  site: BootedSite,
  scenes: readonly SceneName[],
  rounds: number,
): Promise<readonly SceneResult[]> {
  const results: SceneResult[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const scene of scenes) {
      const result = await playScene(site, scene, round);
      console.error(describeResult(result));
      if (result.complaints.length > 0) Deno.exitCode = EXIT.failed;
      results.push(result);
    }
  }
  return results;
}

/** Returns NaN if the scene was not played, or if one of its rounds has failed. */
function findMedian(
  results: readonly SceneResult[],
  scene: SceneName | undefined,
  client: keyof ClientGaps,
): number {
  const own = results.filter(({ name }) => name === scene);
  if (own.some(({ complaints }) => complaints.length > 0)) return NaN;
  return medianMs(own.map(({ gaps }) => ({ outageMs: gaps[client] ?? NaN })));
}

function formatGap(ms: number): string {
  if (Number.isNaN(ms)) return "–";
  return ms === Infinity ? "down" : seconds(ms);
}
