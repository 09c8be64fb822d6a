/** Simulated live migrations that once went wrong, and that few seeds reach. */
import assert from "node:assert/strict";
import { playVolumes } from "../../sim/harness/volumes/run.ts";

Deno.test("a guest does not migrate back to a mapping that is left from its earlier stay", () => {
  const aim = { side: "source", migration: 1, delayMs: 0, lastsMs: 60_000 } as const;
  const faults = [
    { ...aim, fault: "stray", moment: "held" },
    { ...aim, fault: "link", moment: "sent" },
    { ...aim, fault: "lag", moment: "renamed" },
  ] as const;
  for (let seed = 1; seed <= 30; seed++) {
    const plan = { seed, migrations: 2, tpm: "none", lingers: false, faults } as const;
    assert.deepEqual(playVolumes(plan).violations, [], `seed ${seed}`);
  }
});

Deno.test("a guest keeps its volume if the link breaks while the other host activates it", () => {
  const faults = [
    { fault: "stray", side: "source", migration: 1, moment: "renamed", delayMs: 843, lastsMs: 471 },
    { fault: "link", side: "target", migration: 1, moment: "sent", delayMs: 967, lastsMs: 277 },
  ] as const;
  const guest = { migrations: 2, tpm: "none", lingers: false, lender: "a" } as const;
  assert.deepEqual(playVolumes({ seed: 901987177, ...guest, faults }).violations, []);
});
