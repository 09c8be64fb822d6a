/** The registry of reasons, compared with the logs of scenarios and with tests. */
import assert from "node:assert/strict";
import { formatReason, type ReasonCode, REASONS } from "../../mod/base/reason.ts";
import { readScenario } from "../sim/harness/mod.ts";

const ROOT = new URL("../../", import.meta.url).pathname;

function* files(path: string, suffix: string): Generator<{ path: string; text: string }> {
  for (const { name, isDirectory } of Deno.readDirSync(path)) {
    if (isDirectory) yield* files(`${path}/${name}`, suffix);
    else if (name.endsWith(suffix)) {
      yield { path: `${path}/${name}`, text: Deno.readTextFileSync(`${path}/${name}`) };
    }
  }
}

const CODES = Object.keys(REASONS) as ReasonCode[];

/** Matches a log line that can only come from this reason. */
function sentenceOf(code: ReasonCode): RegExp {
  const words = REASONS[code].split(/\{\w+\}/)
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
  return new RegExp(`\\(${words.join("[^\\n]*")}\\)$`, "m");
}

Deno.test("every reason is used somewhere in the program", () => {
  const program = [...files(`${ROOT}mod`, ".ts")].filter(({ path }) => !path.endsWith("/reason.ts"))
    .map(({ text }) => text).join("\n");
  assert.deepEqual(CODES.filter((code) => !program.includes(`"${code}"`)), []);
});

/**
 * Reasons that no scenario can cause: restored memory, some kinds of damage, a tree of 100 MiB,
 * Proxmox VE or SQLite on the mount, writes that wait for a replica, and a join over SSH. A test
 * covers each of them.
 */
const ELSEWHERE: readonly ReasonCode[] = [
  "heartbeat.rewound",
  "config.cascade",
  "config.odd",
  "config.rebuilt-by",
  "config.bad-snapshot",
  "config.unproven",
  "config.lost",
  "config.merge-refused",
  "config.wal-refused",
  "config.filling",
  "storage.early-vote",
  "join.invited",
  "join.revoked",
  "join.denied",
  "join.learner",
];

/** Scenarios have no Proxmox VE hosts. The same simulator runs those in stories of their own. */
const PROXMOX_STORIES = `${ROOT}tests/proxmox/moves`;
const IN_PROXMOX_STORIES: readonly ReasonCode[] = [
  "ha.recovered-stopped",
  "ha.transferring",
  "ha.uncovered",
  "ha.transfer-error",
  "ha.transfer-failed",
];

/** Only services on replicated data pause, and scenarios have none. These stories check their logs. */
const PAUSE_STORIES = `${ROOT}tests/ha/pause/stories_test.ts`;
/** Scenarios have no whole servers either. */
const SERVER_STORIES = [
  `${ROOT}tests/ha/agents/server_run_test.ts`,
  `${ROOT}tests/sim/gates/gates_test.ts`,
];

Deno.test("every reason occurs in a scenario's log or, if it cannot, in a test", () => {
  const logs = [...files(`${ROOT}tests/scenarios`, ".txt")].map(({ text }) =>
    readScenario(text).log
  ).join("\n");
  const checked = [PAUSE_STORIES, ...SERVER_STORIES].map((path) => Deno.readTextFileSync(path))
    .join();
  const unlogged = CODES.filter((code) =>
    !sentenceOf(code).test(logs) && !checked.includes(`hasLogged("${code}")`)
  );
  const stories = [...files(PROXMOX_STORIES, "_test.ts")].map(({ text }) => text).join("\n");
  assert.deepEqual(unlogged.filter((code) => stories.includes(`"${code}"`)), IN_PROXMOX_STORIES);
  assert.deepEqual(unlogged.filter((code) => !IN_PROXMOX_STORIES.includes(code)), ELSEWHERE);
  assert.deepEqual(ELSEWHERE.filter((code) => code.startsWith("ha.")), []);
  const tests = [...files(`${ROOT}tests`, "_test.ts")]
    .filter(({ path }) => !path.endsWith("/base/reason_test.ts")).map(({ text }) => text)
    .join("\n");
  assert.deepEqual(ELSEWHERE.filter((code) => !tests.includes(`"${code}"`)), []);
});

Deno.test("formatReason() fills in every placeholder, and marks a missing value", () => {
  for (const code of CODES) {
    const names = [...REASONS[code].matchAll(/\{(\w+)\}/g)].map((match) => match[1] ?? "");
    const args = Object.fromEntries(names.map((name) => [name, `<${name}>`]));
    assert.ok(!/[{}?]/.test(formatReason({ code, args }).replace("older copy?", "")), code);
    if (names.length > 0) assert.match(formatReason({ code, args: {} }), /\?/);
  }
});
