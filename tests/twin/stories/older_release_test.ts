/** Services that version 0.2.0 has protected gain this version's behavior from its package alone. */
import { THIRD_RELEASE } from "../../../mod/base/build/build.ts";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { type Caveat, inOrder, linger, restart } from "../actions/action.ts";
import { COMMAND_LIMIT_S } from "../bed/bed.ts";
import type { Scene } from "../lifecycle/procedure.ts";
import type { Side } from "../side.ts";
import { testStory } from "./story.ts";

function awaitNewRecord({ bed }: Scene): Promise<void> {
  return until("the record has lost its checksums", COMMAND_LIMIT_S, async () => {
    const record = await bed.rack.must("nodeA", "pentad config get ha/protected.json");
    return record.includes('"version": 2') && !/[0-9a-f]{64}/.test(record);
  });
}

/** The command ends with the verdict, which changes only with the restart. */
function protectAgain(side: Side): Promise<string> {
  const code = side.name === "plain" ? 0 : EXIT.degraded;
  return side.follow(`code=0; pentad protect nginx --yes || code=$?; test $code = ${code}`);
}

/** That version gave its units no mounts of their own, so the verdict is unknown until they have. */
const UNOBSERVED: Caveat = {
  subject: /to files are not observed/,
  isKept: true,
  remedy: inOrder(protectAgain, linger, restart),
};

function allowDoubt({ chosen }: Scene): Promise<void> {
  chosen.addCaveat("the old unit", UNOBSERVED);
  return Promise.resolve();
}

testStory("a pair of 0.2.0 upgrades under writes, and then survives a reboot and a power cut", {
  release: THIRD_RELEASE,
  services: ["postgresql", "mariadb", "nginx"],
  bed: { differences: [] },
  procedures: {
    "unobserved": { isPerService: true, isSeamless: true, run: allowDoubt },
    "observe": { isPerService: true, run: ({ chosen }) => chosen.remedy() },
    "new-record": { isSeamless: true, run: awaitNewRecord },
  },
  // The passwords and the reboot meet servers that the old version has started.
  steps: [
    "protect",
    "unobserved@nginx",
    "upgrade",
    "new-record",
    "observe@nginx",
    "mariadb/root-password",
    "postgresql/superuser-password",
    "reboot",
    "mariadb/unit-limits",
    "postgresql/unit-limits",
    "power-cut",
  ],
});
