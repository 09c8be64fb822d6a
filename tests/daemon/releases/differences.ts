/** Where this build ends otherwise than a release did, and why. @module */
import {
  FIRST_RELEASE,
  type Release,
  SECOND_RELEASE,
  THIRD_RELEASE,
} from "../../../mod/base/build/build.ts";

interface Difference {
  readonly releases: readonly Release[];
  /** The comment at the end of the step, or else the whole step. */
  readonly step: string;
  readonly changes: readonly string[];
  readonly reason: string;
}

const BEFORE_0_2 = [FIRST_RELEASE, SECOND_RELEASE];
const UNPROTECTED =
  "Since 0.2.0, monitoring relies on exit code 3 for a service that is not protected.";

/** The releases contradict each other, and the newest one counts. */
const BETWEEN_RELEASES: readonly Difference[] = [
  {
    releases: BEFORE_0_2,
    step: "the status of a pair without a witness",
    changes: ["exit 0 → 3"],
    reason: UNPROTECTED,
  },
  {
    releases: [SECOND_RELEASE],
    step: "the status of a pair with a witness and a node in maintenance",
    changes: ["exit 0 → 3"],
    reason: UNPROTECTED,
  },
  {
    releases: BEFORE_0_2,
    step: "the first line of the status names the quorum",
    changes: ["exit 0 → 1"],
    reason: "Since 0.2.0, the first line is the verdict. The JSON has both.",
  },
  {
    releases: BEFORE_0_2,
    step: "waiting for a resource whose check does not pass yet",
    changes: ["exit 0 → 8"],
    reason: "Since 0.2.0, success means that the service answers.",
  },
  {
    releases: [SECOND_RELEASE],
    step: "adding a command through the page",
    changes: [". 404 → 201"],
    reason: "Since 0.2.0, the page is the whole console. The command warns that this is root.",
  },
  {
    releases: [SECOND_RELEASE],
    step: "testing a fence device that cuts no power",
    changes: [
      "code ha.needs-consent → ha.fence-device-unsafe",
      "schema pentad.simulation/1 → none",
      "lacks all fields",
    ],
    reason: "Such a device proves no death, so 0.2.0 refuses it.",
  },
  {
    releases: [SECOND_RELEASE],
    step: "importing a tracked script",
    changes: [
      ".resources[].id ip:web,exec:web-alive → ip:web",
      "lacks " +
      ["command", "failure_threshold", "max_restart", "monitor", "monitor_interval"].map((name) =>
        `.resources[].properties.${name}`
      ).join(" "),
    ],
    reason: "Since 0.2.0, it becomes a check, which runs on all nodes as it does in keepalived.",
  },
];

/** The release's result was wrong. */
const CORRECTIONS: readonly Difference[] = [
  {
    releases: [THIRD_RELEASE],
    step: "the file after undoing an unchanged set",
    changes: ["exit 9 → 0", "code config.not-found → none", ".  → port 80"],
    reason: "0.2.0 undid the earlier change, and so deleted the file.",
  },
  ...["await exec:front started", "await exec:web started"].map((step) => ({
    releases: [THIRD_RELEASE],
    step,
    changes: ["reached no → yes"],
    reason: "0.2.0 never started a resource whose check needs a later one.",
  })),
  {
    releases: [THIRD_RELEASE],
    step: "a document after an empty one",
    changes: ["exit 0 → 2"],
    reason: "0.2.0 ignored the rest of the file.",
  },
];

export const DIFFERENCES = [...BETWEEN_RELEASES, ...CORRECTIONS];
