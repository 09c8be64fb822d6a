/** The tasks that concern the whole cluster: its members, its witness and its history. @module */
import { txnText } from "../../../../base/id.ts";
import type { StatusDocument } from "../../../../node/view.ts";
import { bodyOf, fieldsOf, named, optionsOf } from "../fields.ts";
import { post, type Task, textOf, withDryRun, withPreview } from "../task.ts";

export function addHostTask(before: StatusDocument): Task {
  return {
    title: "Add a host",
    verb: "Create the ticket",
    intro: "Creates a ticket with which one host can join. Anyone who has it can join, and then " +
      "controls the cluster. Nothing changes until it is used.",
    form: {
      initial: { minutes: "30" },
      fields: (api) => ({
        main: fieldsOf(api, "post /v1/join/tickets").map((field) => ({
          ...field,
          isRequired: true,
        })),
      }),
    },
    change: (entries) => ({
      command: ["join", "ticket", "new", ...optionsOf(entries)],
      request: post("/v1/join/tickets", bodyOf(entries)),
      dryRun: null,
      progress({ nodes }) {
        const joined = nodes.find(({ id }) => before.nodes.every((each) => each.id !== id));
        if (joined === undefined) return { isDone: false, text: "Waiting for a host to join" };
        const isDone = joined.state === "online";
        return { isDone, text: `${joined.name} ${isDone ? "has joined" : "is joining"}` };
      },
    }),
  };
}

export const WITNESS_TASK: Task = {
  title: "Set the witness",
  verb: "Set the witness",
  intro: "A witness gives a pair its third vote. On a third host, run pentad witness install " +
    "--ticket, and paste the ticket that it prints.",
  form: {
    fields: (api) => ({
      main: named(fieldsOf(api, "put /v1/storage/witness/place", "place"), "ticket"),
    }),
  },
  change(entries) {
    const ticket = ticketIn(textOf(entries, "ticket"));
    const asked = (commit: boolean) => {
      const body = { place: { kind: "ticket", ticket }, commit };
      return { method: "PUT", path: "/v1/storage/witness/place", body } as const;
    };
    return {
      command: ["storage", "witness", "set", "-"],
      input: ticket,
      request: asked(true),
      dryRun: asked(false),
      progress({ witness }) {
        const isDone = witness?.votes === true;
        return {
          isDone,
          text: isDone ? "The witness votes" : "It will vote once two hosts reach it",
        };
      },
    };
  },
};

export const INIT_TASK: Task = {
  title: "Create a cluster",
  verb: "Create",
  intro: "This host becomes the first member of a new cluster.",
  form: { fields: (api) => ({ main: named(fieldsOf(api, "post /v1/init"), "name") }) },
  change: (entries) => ({
    command: ["init", textOf(entries, "name")],
    request: post("/v1/init", bodyOf(entries)),
    dryRun: null,
  }),
};

export const JOIN_TASK: Task = {
  title: "Join a cluster",
  verb: "Join",
  intro: 'To get a ticket, choose "Add a host" in the console of the cluster.',
  form: { fields: (api) => ({ main: named(fieldsOf(api, "post /v1/join"), "ticket") }) },
  change(entries) {
    const ticket = ticketIn(textOf(entries, "ticket"));
    const request = post("/v1/join", { ticket });
    return { command: ["join", "--ticket", "-"], input: ticket, request, dryRun: null };
  },
};

/** A mail program may have broken the ticket into lines. */
function ticketIn(text: string): string {
  return text.replaceAll(/\s/g, "");
}

export const ARM_TASK: Task = {
  title: "Arm HA",
  verb: "Arm",
  intro: "pentad starts, moves and restarts services again.",
  change: () => ({
    command: ["ha", "arm"],
    ...withPreview(post("/v1/ha/arm")),
    progress: ({ ha }) => ({ isDone: ha.mode === "armed", text: `HA is ${ha.mode}` }),
  }),
};

export function replaceCopyTask(disk: string, node: string): Task {
  return {
    title: `Replace the copy of ${disk} on ${node}`,
    verb: "Replace",
    isDangerous: true,
    change: () => ({
      command: ["disk", "replace", disk, "--on", node],
      ...withDryRun(post(`/v1/disks/${encodeURIComponent(disk)}/replace`, { node })),
    }),
  };
}

export function undoTask(transaction: number): Task {
  const txn = txnText(transaction);
  return {
    title: `Undo change ${txn}`,
    verb: "Undo",
    change: () => ({
      command: ["config", "undo", txn],
      request: post(`/v1/history/${txn}/undo?dry-run=false`),
      dryRun: post(`/v1/history/${txn}/undo?dry-run=true`),
    }),
  };
}

export function cancelTask(id: string, title: string): Task {
  return {
    title: `Cancel ${title}`,
    verb: "Cancel the operation",
    intro: "The operation stops, and undoes its work unless it has gone too far.",
    isDangerous: true,
    change: () => ({
      command: ["operation", "cancel", id],
      request: { method: "DELETE", path: `/v1/operations/${id}?force=false` },
      dryRun: null,
    }),
  };
}
