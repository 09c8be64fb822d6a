/**
 * `deno test scripts/checks/load_tests.ts -- FILE…` runs the tests of many files in one process.
 * `deno test FILE…` loads the sources again for each file, which takes as long as the tests.
 *
 * @module
 */
import * as fc from "fast-check";
import { testSeed } from "../../tests/support/seed.ts";

// Without this, each property test would take its seed from the time of day.
fc.configureGlobal({ seed: testSeed() });

// The names leave `Deno.args`, because a test may take the words there for a choice of its cases.
for (const file of Deno.args.splice(0)) await import(import.meta.resolve(`../../${file}`));
