/** The tasks that start, stop, restart, move and remove a service. @module */
import type { StatusDocument } from "../../../../node/view.ts";
import {
  hostsOf,
  isGroup,
  nameOf,
  pathOf,
  type Service,
  serviceNamed,
} from "../../services/service.ts";
import { shownState } from "../../ui/states.ts";
import { bodyOf, fieldOf, fieldsOf, optionsOf } from "../fields.ts";
import {
  post,
  type Progress,
  type SimulatedEvents,
  type Task,
  textOf,
  withDryRun,
  withPreview,
} from "../task.ts";

export function startTask({ id, members }: Service): Task {
  // The simulator retries a failed resource only after it has been disabled.
  const failed = members.filter(({ state }) => state === "error");
  const reset: SimulatedEvents = failed.length === 0 ? [] : [
    ...failed.map((each) => ({ event: "service", id: each.id, state: "disabled" }) as const),
    { event: "delay", seconds: 5 },
  ];
  return {
    title: `Start ${nameOf(id)}`,
    verb: "Start",
    change: () => ({
      command: ["ha", "start", id],
      ...withPreview({ method: "PATCH", path: pathOf(id), body: { state: "started" } }),
      events: [...reset, ...wanting(members, "started")],
      progress: progressOf(id, { runs: true }),
    }),
  };
}

export function stopTask({ id, members }: Service): Task {
  return {
    title: `Stop ${nameOf(id)}`,
    verb: "Stop",
    isDangerous: true,
    change: () => ({
      command: ["ha", "stop", id],
      ...withPreview({ method: "PATCH", path: pathOf(id), body: { state: "stopped" } }),
      events: wanting(members, "stopped"),
      progress: progressOf(id, { runs: false }),
    }),
  };
}

function wanting(members: Service["members"], state: "started" | "stopped"): SimulatedEvents {
  return members.map(({ id }) => ({ event: "service", id, state }));
}

export function restartTask({ id }: Service): Task {
  return {
    title: `Restart ${nameOf(id)}`,
    verb: "Restart",
    change: () => ({
      command: ["ha", "restart", id],
      ...withDryRun(post(`/v1/ha/resources/${encodeURIComponent(id)}/restart`)),
    }),
  };
}

export function snapshotTask(service: string): Task {
  return {
    title: `Take a snapshot of ${service}`,
    verb: "Take",
    form: { fields: (api) => ({ main: fieldsOf(api, "post /v1/services/{name}/snapshots") }) },
    change: (entries) => ({
      command: ["snapshot", "take", service, ...optionsOf(entries)],
      request: post(`/v1/services/${encodeURIComponent(service)}/snapshots`, bodyOf(entries)),
      dryRun: null,
    }),
  };
}

/** The hosts that are offered for a move. Whether it is possible is for the dry run to say. */
export function targetsOf(service: Service, { nodes }: StatusDocument): string[] {
  if (service.instances !== undefined) return [];
  return nodes.filter(({ name, state }) => state === "online" && name !== service.node)
    .map(({ name }) => name);
}

export function moveTask(service: Service, status: StatusDocument, suggested?: string): Task {
  const { id, members, protection } = service;
  const targets = targetsOf(service, status);
  const first = [suggested, protection?.takeover_node].find((each) => targets.includes(each ?? ""));
  const database = status.databases?.find(({ name }) => id === `ocf:${name}`);
  return {
    title: `Move ${nameOf(id)}`,
    verb: "Move",
    form: {
      initial: { host: first ?? targets[0] ?? "" },
      fields: () => ({ main: [fieldOf("host", { enum: targets }, true)] }),
    },
    change(entries) {
      const node = textOf(entries, "host");
      const progress = progressOf(id, { runs: service.wanted === "started", node });
      if (database !== undefined) {
        const request = post(`/v1/databases/${database.name}/switchover`, { node });
        return { command: ["ha", "switchover", id, node], ...withDryRun(request), progress };
      }
      return {
        command: ["ha", "migrate", id, node],
        ...withDryRun(post(`${pathOf(id)}/migrate`, { node })),
        events: members.slice(0, 1).map((each) => ({ event: "migrate", id: each.id, node })),
        progress,
      };
    },
  };
}

export function removeTask({ id, members }: Service): Task {
  return {
    title: `Remove ${nameOf(id)}`,
    verb: "Stop and remove",
    intro: isGroup(id) ? "Stops and removes all members of the group." : "Stops it and removes it.",
    isDangerous: true,
    change: () => ({
      command: ["ha", "remove", id],
      ...isGroup(id)
        ? withDryRun(post(`${pathOf(id)}/remove`))
        : withPreview({ method: "DELETE", path: pathOf(id) }),
      events: members.map((each) => ({ event: "remove", id: each.id })),
      progress(status) {
        const left = serviceNamed(status, id);
        return { isDone: left === undefined, text: left ? stateText(left) : `${id} is removed` };
      },
    }),
  };
}

/** Done once the service runs or rests, and is on `node` if that is given. */
export function progressOf(id: string, wanted: { readonly runs: boolean; readonly node?: string }) {
  return (status: StatusDocument): Progress => {
    const service = serviceNamed(status, id);
    if (service === undefined) return { isDone: false, text: `The manager has not seen ${id} yet` };
    const isThere = wanted.node === undefined || service.node === wanted.node;
    const isAtRest = ["stopped", "disabled", "ignored"].includes(service.state);
    const isDone = wanted.runs ? service.state === "started" && isThere : isAtRest;
    const move = isThere || isDone ? "" : `; it is to move to ${wanted.node}`;
    return { isDone, isFailing: service.state === "error", text: stateText(service) + move };
  };
}

function stateText(service: Service): string {
  const { id, state, reason } = service;
  const hosts = hostsOf(service).join(", ");
  const where = hosts === "" ? "" : ` on ${hosts}`;
  const why = state === "started" || state === "stopped" || reason === "" ? "" : ` (${reason})`;
  return `${nameOf(id)}: ${shownState(state).text.toLowerCase()}${where}${why}`;
}
