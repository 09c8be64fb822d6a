/**
 * An administrator makes a mistake in `ha/resources.cfg`; then nodes die, daemons crash and the
 * power fails, in a random order. The file is never corrected, yet everything that was defined
 * before must run in the end.
 */
import { Prng } from "../../mod/base/prng.ts";
import { playScenario } from "./harness/mod.ts";

const SEEDS = 16;
const NODES = ["nodeA", "nodeB", "nodeC"] as const;
const IDS = ["exec:web", "exec:db"] as const;
/** Longer than it takes to prove a death and to start the resources elsewhere. */
const REST_S = 9;

const MISTAKES: readonly string[] = [
  "write ha/resources.cfg <<<<<<< HEAD",
  "write ha/resources.cfg",
  "erase ha/resources.cfg",
  "write ha/resources.cfg exec web",
  "write ha/resources.cfg exce: web",
  "write ha/resources.cfg exec: we%b",
  "write ha/resources.cfg \ufffd\u0001",
  "set exec:web max_restart=many",
  "set exec:db staet=stopped",
  "set exec:db command='",
];

function storyOf(seed: number): string {
  const random = new Prng(seed);
  const pick = <T>(all: readonly T[]): T => all[random.between(0, all.length - 1)] as T;
  const lines = [`cluster nodes=3 seed=${seed} streams=ha`];
  let at = 4;
  const say = (text: string) => lines.push(`at ${at.toFixed(1)} ${text}`);
  for (const id of IDS) {
    say(`resource ${id}`);
    at++;
  }
  say(pick(MISTAKES));
  for (let turn = 0; turn < 3; turn++) {
    at += random.between(0, 19) / 10;
    const node = pick(NODES);
    const trouble = pick(["power", "crash", "all"] as const);
    if (trouble === "crash") say(`crash ${node}`);
    else {
      const hit = trouble === "all" ? NODES : [node];
      for (const each of hit) say(`power ${each} off`);
      at += trouble === "all" ? 1 : REST_S;
      for (const each of hit) say(`power ${each} on`);
    }
    at += REST_S;
    for (const id of IDS) say(`expect ${id} is started`);
  }
  return `${lines.join("\n")}\nend ${Math.ceil(at)}\n`;
}

for (let seed = 1; seed <= SEEDS; seed++) {
  const story = storyOf(seed);
  const [mistake = ""] = story.split("\n").filter((line) => /write|set|erase/.test(line));
  Deno.test(`seed ${seed}: ${mistake.replace(/^at \S+ /, "")}, and everything keeps running`, () => {
    playScenario(story);
  });
}
