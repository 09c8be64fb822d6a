/** Takes a service's units out of the boot sequence, and puts them back. Pure. @module */
import { locateDropIn } from "../../base/requirements/unit_properties.ts";
import { DISABLE_UNITS } from "../../base/shell/disable_units.ts";
import type { Plan, UnitFacts } from "./plan.ts";
import { hostTask, type Task } from "./task.ts";

export const LEAVE = `${DISABLE_UNITS}\nsystemctl stop -- "$@"`;

/** Takes pairs of a command and a unit. A failure is explained by what the unit has said since. */
export const ENTER = `while [ $# -gt 0 ]; do
  if rm -- "${locateDropIn("$2")}" 2> /dev/null; then systemctl daemon-reload; fi
  if [ "$1" = start ]; then systemctl reset-failed -- "$2" 2> /dev/null || :; fi
  since=$(date +@%s.%6N)
  said=$(systemctl "$1" -- "$2" 2>&1) || {
    printf '%s\\n' "$said" | head -n 1
    journalctl --sync || :
    journalctl -q -o cat --since "$since" "_SYSTEMD_UNIT=$2" | tail -n 2
    exit 1
  } >&2
  shift 2
done
sync -f /etc/systemd`;

/** Disables and stops the units on a node. Undoing it restores what was found there. */
export function leaveBoot(plan: Plan, node: string): Task {
  const units = plan.hosts[node]?.units ?? [];
  return hostTask(plan, {
    name: `stopping the service on ${node}`,
    node,
    run: { script: LEAVE, args: units.map(({ name }) => name) },
    undo: { script: ENTER, args: commandsFor(units) },
  });
}

/** Does the same on each node but the source, if that has a unit to disable or stop. */
export function leaveBootElsewhere(plan: Plan): readonly Task[] {
  return Object.entries(plan.hosts)
    .filter(([node, { units }]) => node !== plan.source && commandsFor(units).length > 0)
    .map(([node]) => leaveBoot(plan, node));
}

/** Enables and starts the service on the source, with the other units that were in use before. */
export function enterBoot(plan: Plan): Task {
  const before = Object.values(plan.hosts).flatMap(({ units }) => units);
  const units = plan.service.units.filter((name, at) =>
    at === 0 || plan.service.layout?.members.includes(name) ||
    before.some((unit) => unit.name === name && unit.isEnabled)
  );
  const args = commandsFor(units.map((name) => ({ name, isEnabled: true, isActive: true })));
  const name = `starting the service on ${plan.source}`;
  return hostTask(plan, { name, node: plan.source, run: { script: ENTER, args } });
}

/** A socket cannot start after its service, so the service comes last. */
function commandsFor(units: readonly UnitFacts[]): string[] {
  return [
    ...units.flatMap(({ name, isEnabled }) => isEnabled ? ["enable", name] : []),
    ...units.toReversed().flatMap(({ name, isActive }) => isActive ? ["start", name] : []),
  ];
}
