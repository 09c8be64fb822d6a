/**
 * Finds the buttons for a remedy. The daemon decides what helps, and names the command; this file
 * only recognizes the commands that the console has too. Those that lose data are left to the shell.
 *
 * @module
 */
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

export function remediesIn(fix: string, status: StatusDocument): Remedy[] {
  const all = [...fix.matchAll(COMMAND)].flatMap(([, text = ""]) => {
    const words = text.trim().split(" ");
    return ofService(words, status) ?? ofHost(words, status) ?? ofCluster(words, status) ?? [];
  });
  return [...new Map(all.map((each) => [each.label, each])).values()];
}

function ofService(
  [noun, verb, id = "", node]: readonly string[],
  status: StatusDocument,
): Remedy | null {
  const { name } = status.services?.find((each) => noun === "protect" && each.name === verb) ?? {};
  if (name !== undefined) return { label: `Change ${name}`, task: changeServiceTask(name) };
  const service = noun === "ha" ? serviceNamed(status, id) : undefined;
  if (service === undefined) return null;
  switch (verb) {
    case "start":
      return { label: `Start ${nameOf(id)}`, task: startTask(service) };
    case "stop":
      return { label: `Stop ${nameOf(id)}`, task: stopTask(service) };
    case "restart":
      return { label: `Restart ${nameOf(id)}`, task: restartTask(service) };
    case "relocate":
      return { label: `Move ${nameOf(id)}`, task: moveTask(service, status, node) };
    default:
      return { label: `Open ${nameOf(id)}`, place: ["services", id] };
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
  if (begins("storage witness set")) return { label: "Set the witness", task: WITNESS_TASK };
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
