/**
 * Finds the buttons for a remedy. The daemon decides what helps, and names the command; this file
 * only recognizes the commands that the console has too. Those that lose data are left to the shell.
 *
 * @module
 */
import { listServiceStates } from "../../../explain/briefing/service_states.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { Task } from "../changes/task.ts";
import { addHostTask, ARM_TASK, replaceCopyTask, WITNESS_TASK } from "../changes/tasks/cluster.ts";
import { changeServiceTask } from "../changes/tasks/definitions.ts";
import { confirmDeadTask, endMaintenanceTask, UPDATE_TASK } from "../changes/tasks/hosts.ts";
import { moveTask, restartTask, startTask, stopTask } from "../changes/tasks/services.ts";
import { nameOf, serviceNamed } from "./service.ts";

/** A task to begin, or a place in the page to go to. */
export type Remedy =
  & { readonly label: string }
  & ({ readonly task: Task } | { readonly place: readonly string[] });

/** The first words of a command; a sentence goes on after a comma, a semicolon or a bracket. */
const COMMAND = /\bpentad((?: [\w:.-]*\w){1,6})/g;
const REPLACE = /\bpentad deploy ([\w-]+)(?: --accept-risk \S+)? --replace\b/;
/** The commands that take a service's name, without `ha` before them. */
const EVERYDAY = ["start", "stop", "restart", "move", "logs", "shell", "status"];

export function remediesIn(fix: string, status: StatusDocument): Remedy[] {
  const all = [...fix.matchAll(COMMAND)].flatMap(([, text = ""]) => {
    const words = text.trim().split(" ");
    return ofService(words, status) ?? ofHost(words, status) ?? ofCluster(words, status) ?? [];
  });
  const [, lost] = REPLACE.exec(fix) ?? [];
  if (lost !== undefined) {
    all.push({ label: `Replace ${lost}`, place: ["cluster", "replace", lost] });
  }
  return [...new Map(all.map((each) => [each.label, each])).values()];
}

function ofService(words: readonly string[], status: StatusDocument): Remedy | null {
  const [noun = "", second] = words;
  const { name } = status.services?.find((each) => noun === "protect" && each.name === second) ??
    {};
  if (name !== undefined) return { label: `Change ${name}`, task: changeServiceTask(name) };
  if (noun !== "ha" && !EVERYDAY.includes(noun)) return null;

  const [verb, given = "", node] = noun === "ha" ? words.slice(1) : words;
  const id = listServiceStates(status).find((each) => each.name === given)?.id ?? given;
  const service = serviceNamed(status, id);
  if (service === undefined) return null;
  const shown = nameOf(given);
  switch (verb) {
    case "start":
      return { label: `Start ${shown}`, task: startTask(service) };
    case "stop":
      return { label: `Stop ${shown}`, task: stopTask(service) };
    case "restart":
      return { label: `Restart ${shown}`, task: restartTask(service) };
    case "move":
    case "relocate":
      return { label: `Move ${shown}`, task: moveTask(service, status, node) };
    default:
      return { label: `Open ${shown}`, place: ["services", id] };
  }
}

function ofHost(
  [noun, verb, node = "", to]: readonly string[],
  status: StatusDocument,
): Remedy | null {
  const isKnown = status.nodes.some(({ name }) => name === node) || status.ha.out.includes(node);
  if (noun !== "node" || !isKnown) return null;
  if (verb === "confirm-dead") {
    return { label: `Confirm ${node} dead`, task: confirmDeadTask(node) };
  }
  if (verb !== "maintenance" || to !== "off") return null;
  return { label: `End maintenance of ${node}`, task: endMaintenanceTask(node) };
}

function ofCluster(words: readonly string[], status: StatusDocument): Remedy | null {
  const begins = (start: string) => `${words.join(" ")} `.startsWith(`${start} `);
  if (begins("update")) return { label: "Update all hosts", task: UPDATE_TASK };
  if (begins("ha arm")) return { label: "Arm HA", task: ARM_TASK };
  if (begins("witness set") || begins("storage witness set")) {
    return { label: "Set the witness", task: WITNESS_TASK };
  }
  if (begins("heartbeat show")) return { label: "Show the cluster", place: ["cluster"] };
  if (begins("config history")) return { label: "Show the history", place: ["history"] };
  const [noun, second = "", name = "", option, node = "", risk] = words;
  // The second word may be the name of a code, or that of another command.
  if (noun === "explain" && !second.includes(".")) {
    return { label: "Show the incident", place: ["incidents"] };
  }
  if (noun === "join" && !["trust", "distrust", "renew-key"].includes(second)) {
    return { label: "Add a host", task: addHostTask(status) };
  }
  const disk = status.disks?.find((each) =>
    [each.name, each.volume].includes(name) && each.nodes.includes(node)
  );
  if (begins("disk replace") && option === "--on" && disk && risk !== "--accept-loss") {
    return { label: `Replace the copy on ${node}`, task: replaceCopyTask(name, node) };
  }
  return null;
}
