/** Turns the results into the Markdown tables of docs/reference/performance.md. @module */
import { SECOND_RELEASE } from "../../../mod/base/build/build.ts";
import {
  type Cell,
  type Contender,
  nameOf,
  type Peer,
  type Row,
  type Scene,
  SCENES,
  TIMES_A_YEAR,
  TOPOLOGIES,
  type Topology,
  type Year,
  YEARS,
} from "./rows.ts";

/** What the client saw of one fault. */
export interface Round {
  readonly outageMs: number;
  readonly lostWrites: number;
  readonly doubleAnswers: number;
}

export interface Result {
  readonly cell: Cell;
  readonly rounds: readonly Round[];
  /** True if a cluster did not form or did not recover, so that rounds are missing. */
  readonly hasFailed: boolean;
}

export const TITLES: Readonly<Record<Contender | Topology, string>> = {
  three: "three nodes",
  pair: "a pair with a witness",
  standard: "`standard`",
  fast: "`fast`",
  unpadded: "`standard` without padding",
  storage: "`recover_on storage`",
  release: `release ${SECOND_RELEASE.build}`,
  "0.4.0": "0.4.0",
  keepalived: "keepalived",
  "keepalived-tuned": "keepalived, tuned",
  patroni: "Patroni",
  "patroni-tuned": "Patroni, tuned",
  pacemaker: "Pacemaker",
  "pacemaker-tuned": "Pacemaker, tuned",
};
const NONE = "–";

type Lookup = (contender: Contender, scene?: string) => Result | undefined;

/** The median of the outages. With an even number, it is the mean of the two in the middle. */
export function medianMs(rounds: readonly Pick<Round, "outageMs">[]): number {
  const sorted = rounds.map(({ outageMs }) => outageMs).sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? NaN) + (sorted[Math.ceil(middle)] ?? NaN)) / 2;
}

export function seconds(ms: number): string {
  return (ms / 1000).toFixed(ms < 100 ? 3 : ms < 10_000 ? 2 : 1);
}

/** The median and the worst outage. */
export function cellText(result: Result | undefined): string {
  if (result === undefined) return NONE;
  if (result.hasFailed) return "failed";
  return formatTimes(result.rounds);
}

export function formatTimes(rounds: readonly Pick<Round, "outageMs">[]): string {
  if (rounds.length === 0) return NONE;
  const worst = Math.max(...rounds.map(({ outageMs }) => outageMs));
  return `${seconds(medianMs(rounds))} (${seconds(worst)})`;
}

function findMedian(result: Result | undefined): number {
  return result === undefined || result.hasFailed ? NaN : medianMs(result.rounds);
}

function ratioTexts(
  { own, reference, referenceScene, bound }: Row,
  find: Lookup,
): readonly string[] {
  const other = find(reference, referenceScene);
  const scene = other?.cell.scene === find(own)?.cell.scene ? "" : `, ${other?.cell.scene.fault}`;
  return formatRatio(findMedian(find(own)) / findMedian(other), TITLES[reference] + scene, bound);
}

export function formatRatio(ratio: number, reference: string, bound?: number): readonly string[] {
  const text = Number.isNaN(ratio) ? NONE : `${ratio.toFixed(2)} × ${reference}`;
  if (bound === undefined) return [text, ""];
  const verdict = Number.isNaN(ratio) ? "unknown" : ratio <= bound ? "met" : "**missed**";
  return [text, `${bound} ×: ${verdict}`];
}

function findResult(results: readonly Result[], contender: Contender, scene: string) {
  return results.find(({ cell }) => cell.scene.name === scene && cell.contender === contender);
}

/** Adds up the medians. There is no line unless one of the sums is complete. */
function formatYear({ name, title, peer, bound }: Year, results: readonly Result[]): string[][] {
  const addUp = (contender: Contender) =>
    Object.entries(TIMES_A_YEAR)
      .map(([part, times]) => times * findMedian(findResult(results, contender, `${name}-${part}`)))
      .reduce((sum, ms) => sum + ms);
  const [own, before, other] = [addUp("standard"), addUp("0.4.0"), addUp(peer)];
  const format = (ms: number) => Number.isNaN(ms) ? NONE : seconds(ms);
  const peers = [NONE, NONE, NONE, NONE].with(peer === "pacemaker" ? 2 : 0, format(other));
  const line = (words: string, ms: number, wanted?: number) => [
    `${title}, ${words}`,
    format(ms),
    ...peers,
    ...formatRatio(ms / other, TITLES[peer], wanted),
  ];
  const lines = Number.isNaN(own) && Number.isNaN(other) ? [] : [line("**a year**", own, bound)];
  return Number.isNaN(before) ? lines : [...lines, line(`a year of ${TITLES["0.4.0"]}`, before)];
}

function linesOf(scene: Scene, results: readonly Result[]): readonly (readonly string[])[] {
  const find: Lookup = (contender, name = scene.name) => findResult(results, contender, name);
  const both = (peer: Peer | undefined) =>
    peer === undefined ? [NONE, NONE] : [cellText(find(peer)), cellText(find(`${peer}-tuned`))];
  if (!results.some(({ cell }) => cell.scene === scene)) return [];
  return scene.rows.map((row) => [
    `${scene.title}, ${TITLES[row.own]}`,
    cellText(find(row.own)),
    ...both(scene.peers.find((peer) => peer !== "pacemaker")),
    ...both("pacemaker"),
    ...ratioTexts(row, find),
  ]);
}

function tableOf(topology: Topology, results: readonly Result[]): string {
  const peers = ["keepalived or Patroni", "tuned", "Pacemaker", "tuned"];
  const head = [TITLES[topology], "pentad", ...peers, "ratio", "wanted, at most"];
  const own = results.filter(({ cell }) => cell.topology === topology);
  const lines = [
    ...SCENES.flatMap((scene) => linesOf(scene, own)),
    ...YEARS.flatMap((year) => formatYear(year, own)),
  ];
  return lines.length === 0 ? "" : formatTable(head, lines);
}

export function formatTable(
  head: readonly string[],
  lines: readonly (readonly string[])[],
): string {
  return [head, head.map(() => "---"), ...lines].map((line) => `| ${line.join(" | ")} |`).join(
    "\n",
  );
}

function countsOf(results: readonly Result[], key: "lostWrites" | "doubleAnswers"): string {
  const counts = results.flatMap(({ cell, rounds }) => {
    const sum = rounds.reduce((total, round) => total + round[key], 0);
    return sum === 0 ? [] : [`${sum} in \`${nameOf(cell)}\``];
  });
  return counts.join(", ") || "none";
}

/** A table for each topology that was measured, and what went wrong beside the outages. */
export function markdown(results: readonly Result[]): string {
  const safety = `Confirmed writes that were lost: ${countsOf(results, "lostWrites")}. ` +
    `Moments at which two hosts answered: ${countsOf(results, "doubleAnswers")}.`;
  const tables = TOPOLOGIES.map((topology) => tableOf(topology, results));
  return [...tables.filter((table) => table !== ""), safety].join("\n\n");
}
