/** The tasks that concern one host: maintenance, updates, its death, and drills. @module */
import { wordOf } from "../../../../explain/outlook.ts";
import { bodyOf, type Field, fieldOf, fieldsOf, named, optionsOf } from "../fields.ts";
import { post, type Task, textOf, withDryRun, without, withPreview } from "../task.ts";

function pathOf(node: string, verb: string): string {
  return `/v1/nodes/${encodeURIComponent(node)}/${verb}`;
}

export function drainTask(node: string): Task {
  return {
    title: `Begin maintenance of ${node}`,
    verb: "Begin maintenance",
    intro:
      `Moves all services away from ${node}, and keeps it empty until you end the maintenance.`,
    change: () => ({
      command: ["node", "drain", node],
      ...withDryRun(post(pathOf(node, "drain"))),
      events: [{ event: "maintenance", node, to: "on" }],
    }),
  };
}

export const UPDATE_TASK: Task = {
  title: "Update all hosts",
  verb: "Update",
  intro: "Updates the packages of one host after the other. If a service fails " +
    "on an updated host, it goes to the untouched one, if that is safe for its data.",
  form: {
    initial: { reboot: "needed" },
    fields(api) {
      const all = fieldsOf(api, "post /v1/rolling-updates");
      return { main: named(all, "reboot"), more: named(all, "command") };
    },
  },
  change: (entries) => ({
    command: ["update", ...optionsOf(entries), "--yes"],
    request: post("/v1/rolling-updates", bodyOf(entries)),
    dryRun: post("/v1/rolling-updates", { ...bodyOf(entries), plan_only: true }),
  }),
};

export function endMaintenanceTask(node: string): Task {
  return {
    title: `End maintenance of ${node}`,
    verb: "End maintenance",
    form: {
      fields: (api) => ({
        main: named(fieldsOf(api, "post /v1/nodes/{name}/maintenance"), "stay"),
      }),
    },
    change: (entries) => ({
      command: ["node", "maintenance", node, "off", ...optionsOf(entries)],
      ...withPreview(post(pathOf(node, "maintenance"), { on: false, ...bodyOf(entries) })),
      events: [{ event: "maintenance", node, to: "off", ...bodyOf(entries) }],
      progress({ nodes }) {
        const isDone = nodes.some(({ name, state }) => name === node && state === "online");
        return { isDone, text: `${node} ${isDone ? "takes" : "will take"} services again` };
      },
    }),
  };
}

export function confirmDeadTask(node: string): Task {
  const word = wordOf(node);
  return {
    title: `Confirm that ${node} is dead`,
    verb: "Confirm",
    intro:
      `Its services then start elsewhere at once. If ${node} is still running, they will run ` +
      "twice, which can destroy their data.",
    assurance: `I have verified that ${node} is switched off`,
    isDangerous: true,
    change: () => ({
      command: ["node", "confirm-dead", word, "--yes"],
      ...withDryRun(post(pathOf(word, "confirm-dead"))),
    }),
  };
}

export function rehearseTask(node: string): Task {
  return {
    title: `Rehearse a takeover from ${node}`,
    verb: "Rehearse",
    change: () => ({
      command: ["drill", "rehearse", node],
      request: null,
      dryRun: post("/v1/drills/rehearse", { node }),
    }),
  };
}

const FAILURE = fieldOf("failure", {
  enum: ["kill", "cut", "hang"],
  description: "kill: like a power cut; cut: it loses the network; hang: it freezes",
}, true);

export function drillTask(node: string): Task {
  return {
    title: `Drill: let ${node} fail`,
    verb: "Start the drill",
    intro: "The host really fails, and then comes back by itself.",
    assurance: `The services on ${node} may go down now`,
    isDangerous: true,
    form: {
      initial: { failure: "kill" },
      fields(api, { failure }) {
        const all = fieldsOf(api, `post /v1/drills/${failure}`).map(withDrillOption);
        return {
          main: [FAILURE, ...named(all, "keep_host")],
          more: named(all, "seconds", "accept_risk"),
        };
      },
    },
    change(entries) {
      const [kind, given] = [textOf(entries, "failure"), without(entries, "failure")];
      const body = { node, ...bodyOf(given) };
      return {
        command: ["drill", kind, node, ...optionsOf(given), "--yes"],
        request: post(`/v1/drills/${kind}`, { ...body, consent: true }),
        dryRun: post(`/v1/drills/${kind}`, { ...body, dry_run: true }),
      };
    },
  };
}

function withDrillOption(field: Field): Field {
  if (field.name !== "seconds") return field;
  return { ...field, schema: { ...field.schema, "x-option": "--for" } };
}
