/** A printed remedy, from the record through bash to the real rsync, with names that a user has chosen. */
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

const NAME = "the remedy for a missing file fetches just that file, whatever its name";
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

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("rsync", "bash")) }, async () => {
  using stack = new DisposableStack();
  const folder = Deno.makeTempDirSync();
  stack.defer(() => Deno.removeSync(folder, { recursive: true }));
  // Like ssh, this hands its words to a shell.
  Deno.writeTextFileSync(`${folder}/ssh`, '#!/bin/sh\nshift; exec sh -c "$*"', { mode: 0o755 });
  const paths = NAMES.map((name) => `${folder}/${name}`);
  for (const path of [...paths, `${folder}/bystander`]) {
    await must("install", "-D", "/dev/null", path);
  }

  const { requirements } = store({
    requirements: paths.map((path) => ({ kind: "file", path, usedBy: "" })),
  });
  const lacks = listShortfalls(requirements, { ...BARE_HOST, exists: () => false }, "nodeA");
  const { hosts } = store({ hosts: { nodeB: lacks.map((each) => ({ ...each, kind: "lack" })) } });
  for (const { key, what, remedy } of hosts.nodeB ?? []) {
    assert.doesNotMatch(key + what + remedy, /\p{Cc}/u);
    const command = remedy.replace(/^run (.*) \/$/, "$1 standby/");
    await must("env", "-C", folder, "RSYNC_RSH=./ssh", "bash", "-c", command);
  }

  const copied = await must("find", `${folder}/standby`, "-type", "f", "-printf", "/%P\\0");
  assert.deepEqual(copied.split("\0").slice(0, -1).sort(), paths.sort());
  assert.equal(await must("find", folder, "-name", "ran"), "");
});

Deno.test("long paths keep the record small, and what does not fit is a finding", () => {
  const need = { kind: "file", path: "/x".repeat(2000), usedBy: "" } as const;
  const record = store({ requirements: Array(200).fill(need) });
  assert.ok(printRequirements(record).length < 600_000);
  assert.equal(record.requirements.at(-1)?.kind, "doubt");
  assert.deepEqual(store(record), record);
});
