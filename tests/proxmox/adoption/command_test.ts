import assert from "node:assert/strict";
import { EXIT, type ProblemError } from "../../../mod/base/problem/problem.ts";
import { follow } from "../../../mod/cli/adoption/command.ts";
import { logIn } from "../../../mod/cli/adoption/connections.ts";
import type { Cli } from "../../../mod/cli/cli.ts";

function hasCode(code: string): (error: ProblemError) => boolean {
  return (error) => error.problem.code === code;
}

Deno.test("a step runs only with the consent for its own direction, and never in a dry run", async () => {
  const cli = {
    io: { inputTerminal: false },
    print: { note() {} },
    exit: EXIT.ok,
  } as unknown as Cli;
  let runs = 0;
  const steps = [{ name: "step", does: "act", run: () => Promise.resolve(void runs++) }];
  const procedure = { steps, notes: [], risk: "a risk" };
  for (const options of [{}, { acceptRisk: "leave-behind" }] as const) {
    await assert.rejects(follow(cli, procedure, options), hasCode("import.replaces-services"));
  }
  await assert.rejects(
    follow(cli, procedure, { revert: true, acceptRisk: "replace-services" }),
    hasCode("import.leaves-behind"),
  );
  const listed = await follow(cli, procedure, { dryRun: true, acceptRisk: "replace-services" });
  assert.deepEqual([listed, runs], [[{ step: "step", note: "would act" }], 0]);
  await follow(cli, procedure, { acceptRisk: "replace-services" });
  assert.equal(runs, 1);
});

Deno.test("a host that cannot be reached is left out only if it is declared dead", async () => {
  const folder = Deno.makeTempDirSync();
  try {
    const peer = { name: "b", addresses: [], knownHosts: "" };
    await assert.rejects(logIn(peer, folder, false), hasCode("import.host-missing"));
    assert.equal(await logIn(peer, folder, true), null);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
