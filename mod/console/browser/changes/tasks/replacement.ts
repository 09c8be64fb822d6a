/** The two changes that replace a dead host: its removal, and the ticket for its successor. @module */
import type { StatusDocument } from "../../../../node/view.ts";
import type { ApiRequest } from "../../api/request.ts";
import { post, type Task, withDryRun } from "../task.ts";
import { addHostTask } from "./cluster.ts";

function requestRemoval(node: string): ApiRequest {
  return post(`/v1/config-members/${encodeURIComponent(node)}/replace`, { confirm_dead: true });
}

/** A dry run that lists what the new host needs, or refuses. It also works after the removal. */
export function askForNeeds(node: string): ApiRequest | null {
  return withDryRun(requestRemoval(node)).dryRun;
}

export function removeDeadTask(node: string): Task {
  return {
    title: `Remove the old ${node}`,
    verb: "Remove",
    intro:
      `Removes ${node} from the cluster, and gives up its replicas. The next host that joins ` +
      "under that name gets new ones. The command below makes this change too, and then installs " +
      "the new host over SSH.",
    assurance: `I have verified that the old ${node} is switched off, and will stay off`,
    isDangerous: true,
    change: () => ({
      command: ["deploy", node, "--replace"],
      ...withDryRun(requestRemoval(node)),
      progress({ nodes }) {
        const isDone = nodes.every(({ name }) => name !== node);
        return { isDone, text: `${node} ${isDone ? "is no longer" : "is still"} a member` };
      },
    }),
  };
}

export function admitSuccessorTask(node: string, status: StatusDocument): Task {
  return { ...addHostTask(status), title: `Let the new ${node} join` };
}
