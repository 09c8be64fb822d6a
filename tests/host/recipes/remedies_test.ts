/** A printed remedy, from the record through bash to its program, with names that a user has chosen. */
import assert from "node:assert/strict";
import { listShortfalls } from "../../../mod/base/requirements/compare.ts";
import {
  NO_REQUIREMENTS,
  parseRequirements,
  printRequirements,
  type RequirementsRecord,
} from "../../../mod/base/requirements/record.ts";
import { BARE_HOST } from "../../base/requirements/bare_host.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { must } from "../agent_world.ts";

const NAME = "the remedy for a missing file names just that file, whatever its name";
const NAMES = [
  "`touch ran`",
  "$(touch ran); it's",
  "line\nbreak\t\x1b[2J\u0085é",
  "b*",
  "[b]ystander",
  "back\\slash",
  "an?",
  `${"long".repeat(50)}/`.repeat(4) + "file",
];

function store(change: Partial<RequirementsRecord>): RequirementsRecord {
  return parseRequirements(printRequirements({ ...NO_REQUIREMENTS, ...change })) ?? assert.fail();
}

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("bash")) }, async () => {
  using stack = new DisposableStack();
  const folder = Deno.makeTempDirSync();
  stack.defer(() => Deno.removeSync(folder, { recursive: true }));
  const paths = NAMES.map((name) => `${folder}/${name}`);
  for (const path of [...paths, `${folder}/bystander`]) {
    await must("install", "-D", "/dev/null", path);
  }

  const { requirements } = store({
    requirements: paths.map((path) => ({ kind: "file", path, usedBy: "", owner: "0:0" })),
  });
  const lacks = listShortfalls(requirements, { ...BARE_HOST, exists: () => false }, "nodeA");
  const { hosts } = store({ hosts: { nodeB: lacks.map((each) => ({ ...each, kind: "lack" })) } });
  for (const { key, what, remedy } of hosts.nodeB ?? []) {
    assert.doesNotMatch(key + what + remedy, /\p{Cc}/u);
    const command = remedy.replace(/^run /, "pentad() { printf '%s\\0' \"$@\" >> given; }; ");
    await must("env", "-C", folder, "bash", "-c", command);
  }

  assert.deepEqual(
    Deno.readTextFileSync(`${folder}/given`).split("\0").slice(0, -1),
    paths.flatMap((path) => ["service", "fetch", "nodeA", path]),
  );
  assert.equal(await must("find", folder, "-name", "ran"), "");
});

Deno.test("long paths keep the record small, and what does not fit is a finding", () => {
  const need = { kind: "file", path: "/x".repeat(2000), usedBy: "" } as const;
  const record = store({ requirements: Array(200).fill(need) });
  assert.ok(printRequirements(record).length < 600_000);
  assert.equal(record.requirements.at(-1)?.kind, "doubt");
  assert.deepEqual(store(record), record);
});
