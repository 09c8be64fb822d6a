/** What is shown of the output of a resource and its agent. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { readOutput } from "../../../mod/host/linux/process/output.ts";

const ID = resourceId("ocf:web");
const LONG = Array.from({ length: 1000 }, (_, at) => `line ${at}`).join("\n");

const CASES: readonly [what: string, log: string, start: string, newer: string, shown: string][] = [
  ["a start that is running", "old\n", "starting\n", "start", "old\nstarting\n"],
  ["a start that has ended", "-- start: 0\nup\n", "up\n", "log", "-- start: 0\nup\n"],
  ["a check that failed later", "up\nfailed\n", "up\n", "log", "up\nfailed\n"],
  ["a long start", LONG.slice(-4096), LONG, "log", LONG.slice(-4096)],
  ["output after the start", "up\n", "up\nfault\n", "start", "up\nup\nfault\n"],
  ["a failure after that", "up\nfailed\n", "up\nfault\n", "log", "up\nfault\nup\nfailed\n"],
  ["no start", "out\n", "", "log", "out\n"],
];

for (const [what, log, start, newer, shown] of CASES) {
  Deno.test(`readOutput() ends with the newest output, without repeating a start: ${what}`, async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-output-" });
    try {
      Deno.mkdirSync(`${folder}/logs`);
      for (const [name, text] of [["log", log], ["start", start]] as const) {
        const path = `${folder}/logs/${ID}.${name}`;
        Deno.writeTextFileSync(path, text);
        Deno.utimeSync(path, 0, name === newer ? 2 : 1);
      }
      assert.equal(await readOutput(folder, ID), shown);
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  });
}
