/** The record of which alerts are raised, and which messages have yet to be sent. Pure. @module */
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { type Topic, TOPICS } from "../../explain/mod.ts";

/** The ledger's path in the tree. The way back to Proxmox VE drops pentad's files below `ha/`. */
export const LEDGER_FILE = TREE_FILES.proxmoxAlerts.path;

const SEVERITIES = ["notice", "warning", "error"] as const;

/** What has been said about one topic. Times are milliseconds since 1970. */
export interface Alert {
  /** The subjects that have been reported, and are not over. */
  readonly subjects: readonly string[];
  /** The first sentence of the last report. */
  readonly headline: string;
  /** When the last message was written. */
  readonly at: number;
  /** How often the topic has been declared over in a row of messages. */
  readonly allClears: number;
}

/** A guest that has left a failed host. */
export interface Move {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** How the cluster knew that the host had stopped. */
  readonly proof: string;
  readonly at: number;
}

/** One task in Proxmox VE's task list, and one notification. */
export interface Message {
  readonly id: string;
  readonly at: number;
  readonly topic: Topic | "takeover";
  readonly severity: typeof SEVERITIES[number];
  /** The host that it is about; empty if it is about the cluster. */
  readonly host: string;
  /** A few words, which describe the task. */
  readonly label: string;
  readonly headline: string;
  readonly text: string;
  readonly hasTask: boolean;
  /** The notification targets that have it already. */
  readonly served: readonly string[];
  readonly isDone: boolean;
}

export interface Ledger {
  /** The incarnation of the daemon that writes and sends the messages; empty if there is none yet. */
  readonly sender: string;
  readonly alerts: Readonly<Partial<Record<Topic, Alert>>>;
  /** The moves that no message tells yet. */
  readonly moves: readonly Move[];
  /** The log index up to which moves have been entered. */
  readonly movesThrough: number;
  readonly outbox: readonly Message[];
}

export const EMPTY_LEDGER: Ledger = {
  sender: "",
  alerts: {},
  moves: [],
  movesThrough: 0,
  outbox: [],
};

/** Each field of these has the type that the same field of a stored value must have. */
const ALERT: Alert = { subjects: [], headline: "", at: 0, allClears: 0 };
const MOVE: Move = { id: "", from: "", to: "", proof: "", at: 0 };
const MESSAGE: Message = {
  id: "",
  at: 0,
  topic: "outage",
  severity: "error",
  host: "",
  label: "",
  headline: "",
  text: "",
  hasTask: false,
  served: [],
  isDone: false,
};

/** Leaves out whatever is damaged. At worst, an alert is then raised again. */
export function parseLedger(text: string): Ledger {
  try {
    const { sender, alerts, moves, movesThrough, outbox } = JSON.parse(text);
    const topics = TOPICS.filter((topic) => isLike(ALERT, alerts[topic]));
    return {
      sender: String(sender),
      alerts: Object.fromEntries(topics.map((topic) => [topic, alerts[topic]])),
      moves: moves.filter((move: unknown) => isLike(MOVE, move)),
      movesThrough: Number(movesThrough) || 0,
      outbox: outbox.filter((each: unknown) =>
        isLike(MESSAGE, each) && SEVERITIES.includes(each.severity)
      ),
    };
  } catch {
    return EMPTY_LEDGER;
  }
}

export function printLedger(ledger: Ledger): string {
  return `${JSON.stringify(ledger)}\n`;
}

/**
 * Adds what only one node knows to the cluster's ledger: the alerts that it has raised without a quorum,
 * and how far it has got with each message.
 */
export function mergeLedgers(stored: Ledger, own: Ledger): Ledger {
  const alerts = { ...stored.alerts };
  for (const topic of TOPICS) {
    const alert = own.alerts[topic];
    if (alert === undefined) continue;
    const subjects = new Set([...alerts[topic]?.subjects ?? [], ...alert.subjects]);
    alerts[topic] = { ...alert, subjects: [...subjects] };
  }
  const messages = new Map([...stored.outbox, ...own.outbox].map((each) => [each.id, each]));
  return { ...stored, alerts, outbox: [...messages.values()].filter(({ isDone }) => !isDone) };
}

function isLike<Shape extends object>(model: Shape, value: unknown): value is Shape {
  return Object.entries(model).every(([key, example]) => {
    const field = Object(value)[key];
    if (!Array.isArray(example)) return typeof field === typeof example;
    return Array.isArray(field) && field.every((item) => typeof item === "string");
  });
}
