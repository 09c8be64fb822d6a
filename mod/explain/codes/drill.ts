/** Explanations for the codes related to drills. @module */
import type { Explanations } from "./explanation.ts";

export const DRILL: Explanations = {
  "ha.drill": [
    "that node is about to fail as part of a drill, and will come back automatically",
    "an administrator started the drill; the history of ha/drill shows who it was",
    "watch for the result with pentad events -f",
  ],
  "ha.drill-over": [
    "the node is back, and the event shows how long its services were down, or what went wrong",
    "the drill has ended",
    "if something went wrong, run pentad explain",
  ],
  "ha.boot-test": [
    "another node booted its copy of the virtual machine without a network; the original was " +
    "not touched",
    "an administrator requested the test, or copies are tested nightly (see pentad drill boot)",
    "if the copy did not boot, test it again, then check the virtual machine's own disk, which " +
    "has the same contents",
  ],
  "ha.rehearsal": [
    "the steps of a takeover were checked while everything kept running; no node or service " +
    "was affected",
    "rehearsals are scheduled (see pentad drill schedule show)",
    "if the takeover would have failed, run pentad drill rehearse to see each step",
  ],
  "ha.drill-unsafe": [
    "a service would be lost, or other problems would distort the result of the drill; " +
    "nothing was done",
    "a node is down, HA is disarmed, or one of the resources cannot run on any other node",
  ],
  "ha.drill-consent": ["nothing was done", "the command was run without --yes"],
  "ha.drill-refused": [
    "the node runs its own safety check before a drill, and refused this one; nothing was done",
    "the cluster changed in the meantime, or the node runs an older version",
  ],
  "node.drill": [
    "the node has stopped its services and gone silent, as if it had failed",
    "an administrator ran pentad drill kill",
  ],
};
