/** Notes about the servers and guests whose takeover waits for a watchdog. Pure. @module */
import { firstOf } from "../../base/text/first_of.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Warning } from "../warning.ts";

const NAMES_MAX = 8;

export function noteUngated({ ungated = [] }: StatusDocument): Omit<Warning, "grade">[] {
  return [...Map.groupBy(ungated, ({ why }) => why)].map(([why, resources]) => {
    const ids = resources.map(({ id }) => id);
    const waits = `a takeover of ${firstOf(ids, NAMES_MAX)} waits for the watchdog`;
    const command = `pentad ha set ${ids[0]} --network-gate`;
    const others = ids.length > 1 ? ", and the same for the others" : "";
    if (why === undefined) {
      const what = `${waits}; with a network gate, it would wait only for the lease`;
      return { code: "ha.no-gate", what, fix: `run ${command} 1${others}; nothing restarts` };
    }
    const fix = `remove the cause, or accept the wait with ${command} 0${others}`;
    return { code: "ha.gate-unused", what: `${waits} in spite of the network gate: ${why}`, fix };
  });
}
