/**
 * Notifies administrators of conditions that need attention. The manager does this for the whole
 * cluster, and records in the tree what each target has been sent, so that the next manager
 * continues where it left off. Without a quorum there is no manager; in that case the node with the
 * lowest ID among those that are still in contact sends the notifications.
 *
 * This code runs on the API thread, so a hung mail server cannot delay heartbeats or HA decisions.
 *
 * @module
 */
import { decodeText, encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { DRILL_FILE, isUnderWay, parseDrill } from "../../base/cluster/drill.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import {
  doubtsOfProtection,
  explainWarnings,
  foldIncident,
  foldWarnings,
  type Incident,
  incidentsIn,
  isSerious,
  isThere,
  warningsOf,
} from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { RunningNode } from "../node/running_node.ts";
import { writeWhole } from "../transact.ts";
import { incidentBehind } from "./attribution.ts";
import { digestOf, FAILURES_FILE, faultsOf, recordDeliveries } from "./failures.ts";
import { type Letter, messageOf, type News } from "./messages.ts";
import {
  Conditions,
  type Due,
  dueFor,
  failedWhileRetried,
  NOTHING_TOLD,
  type Told,
} from "./notices.ts";
import { ResourceList } from "./resource_list.ts";
import { send } from "./senders.ts";
import {
  NOTIFICATIONS_FILE,
  readTargets,
  type Target,
} from "../../operations/files/notification_targets.ts";

/** The file that records which notifications each recipient has been sent. */
export const TOLD_FILE = TREE_FILES.notified.path;
const LOOK_MS = 5000;
/** Delay before a failed notification is retried; it doubles up to {@link AGAIN_MAX_MS}. */
const AGAIN_MS = 60_000;
const AGAIN_MAX_MS = 3_600_000;
const INCIDENT_EVENTS = 500;

/** Why a target cannot be reached, and when to try again. */
interface Trouble {
  /** The definition that failed; a corrected one is tried at once. */
  readonly digest: string;
  readonly why: string;
  readonly waitMs: number;
  readonly until: number;
}

type Asked = Pick<
  RunningNode,
  | "overview"
  | "resources"
  | "resourcesStamp"
  | "contents"
  | "change"
  | "pastEvents"
  | "note"
  | "stamp"
>;

/** Sends notifications while this node is responsible for them. */
export class Notifier {
  readonly #node: Asked;
  readonly #timer: ReturnType<typeof setInterval>;
  #conditions = new Conditions();
  #busy = false;
  /** A version of the configuration that has no targets; null if the last poll found some. */
  #emptyAt: number | null = null;
  readonly #resources: ResourceList;
  readonly #troubles = new Map<string, Trouble>();
  /** What was reported to targets while there was no quorum to record it. */
  readonly #unrecorded = new Map<string, Told>();

  constructor(node: Asked) {
    this.#node = node;
    this.#resources = new ResourceList(node);
    this.#timer = setInterval(() => void this.look(), LOOK_MS);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** Sends the notifications that are due. */
  async look(): Promise<void> {
    if (this.#busy) return;
    this.#busy = true;
    try {
      await this.#tell();
    } catch {
      // The node is stopping, or lost its quorum partway through. The next poll tries again.
    } finally {
      this.#busy = false;
    }
  }

  async #tell(): Promise<void> {
    // Most clusters have no targets. Until their configuration changes, the node need not be woken.
    const applied = this.#node.stamp(Infinity).version;
    if (applied === this.#emptyAt) return;
    const [file, told, drilled, failed] = await this.#node.contents([
      { path: NOTIFICATIONS_FILE },
      { path: TOLD_FILE },
      { path: DRILL_FILE },
      { path: FAILURES_FILE },
    ]);
    const defined = readTargets(file?.data ?? null);
    const { targets } = defined;
    this.#emptyAt = targets.length === 0 ? applied : null;
    if (targets.length === 0) return;
    const overview = this.#node.overview();
    if (overview.cluster === null || overview.starting_ms !== null || !speaks(overview)) {
      this.#conditions = new Conditions();
      return;
    }
    const resources = await this.#resources.read();
    const faults = faultsOf(defined, failed?.data ?? null);
    const status = { ...overview, resources, notification_faults: faults };
    const now = Date.now();
    const judged = { ...status, resources: resources.map(failedWhileRetried) };
    const warnings = [...foldWarnings(warningsOf(judged), judged), ...doubtsOfProtection(judged)];
    const conditions = this.#conditions.look(explainWarnings(warnings, judged), now);
    const known = toldIn(told?.data ?? null);
    const version = told?.entry?.version ?? 0;
    const drill = drillIn(drilled?.data ?? null, now);
    const next = new Map(known);
    const local = new Date(now).toLocaleString("sv-SE").slice(0, 16);
    const outcomes = new Map<Target, string | null>();
    await Promise.all(targets.map(async (target) => {
      const before = this.#unrecorded.get(target.name) ?? known.get(target.name) ?? NOTHING_TOLD;
      const own = target.onlyBad ? conditions.filter(isSerious) : conditions;
      const due = dueFor(own, before, { now, local, daily: target.daily });
      const isSent = due !== null &&
        await this.#deliver(target, { due, status, version, drill, outcomes });
      if (isSent) next.set(target.name, due.told);
      else if (this.#unrecorded.has(target.name)) next.set(target.name, before);
    }));
    await this.#record(next, { known, version, quorate: status.quorate });
    await recordDeliveries(this.#node, outcomes);
  }

  async #deliver(
    target: Target,
    { due, status, version, drill, outcomes }: {
      readonly due: Due;
      readonly status: StatusDocument;
      readonly version: number;
      readonly drill: string | null;
      readonly outcomes: Map<Target, string | null>;
    },
  ): Promise<boolean> {
    const { occasion, fresh, others } = due;
    if (occasion === "quiet") return true;
    const { name } = target;
    const before = this.#troubles.get(name);
    const digest = digestOf(target);
    if (before?.digest === digest && Date.now() < before.until) return false;
    const news: News = {
      ...{ occasion, fresh, others },
      ...{ cluster: status.cluster?.name ?? "", node: status.node?.name ?? "", at: status.at },
      clusterId: status.cluster?.id ?? "",
      incident: occasion === "new" ? await this.#incident(fresh, status) : null,
      drill,
    };
    const identity = JSON.stringify([status.cluster?.id, name, occasion, version, due.told.open]);
    const id = toHex(sha256(encodeText(identity)).subarray(0, 12));
    const { isSent, why } = await send(target, { ...messageOf(news), id, news });
    outcomes.set(target, why);
    if (why === null) {
      this.#troubles.delete(name);
      return true;
    }
    const waitMs = Math.min(AGAIN_MAX_MS, 2 * (before?.waitMs ?? AGAIN_MS / 2));
    this.#troubles.set(name, { digest, why, waitMs, until: isSent ? 0 : Date.now() + waitMs });
    if (before?.why !== why) this.#node.note(`notification "${name}" could not be sent: ${why}`);
    return isSent;
  }

  async #incident(fresh: Due["fresh"], status: StatusDocument): Promise<Incident | null> {
    const ask = { from: 0, to: Date.now(), below: Number.MAX_SAFE_INTEGER, limit: INCIDENT_EVENTS };
    const { events } = await this.#node.pastEvents(ask);
    const incident = incidentBehind(fresh, incidentsIn(events));
    return incident && foldIncident(incident, status);
  }

  /**
   * Records what the targets have been sent. If this fails, the next poll may send a message again,
   * with the same ID.
   */
  async #record(
    next: ReadonlyMap<string, Told>,
    { known, version, quorate }: {
      readonly known: ReadonlyMap<string, Told>;
      readonly version: number;
      readonly quorate: boolean;
    },
  ): Promise<void> {
    const text = printTold(next);
    if (text === printTold(known)) return;
    for (const [name, told] of next) this.#unrecorded.set(name, told);
    if (!quorate) return;
    const outcome = await this.#node.change({
      expect: [{ path: TOLD_FILE, version }],
      operations: writeWhole(TOLD_FILE, encodeText(text), version > 0),
      ...{ author: "notifications", reason: "messages were sent" },
    });
    if (outcome.ok) this.#unrecorded.clear();
  }
}

/** Sends a test message. Returns null on success, and otherwise the reason for the failure. */
export async function sendTest(node: Asked, target: Target): Promise<string | null> {
  const { node: self, cluster, at } = node.overview();
  const news: News = {
    ...{ occasion: "test", fresh: [], others: [], incident: null, drill: null, at },
    ...{ cluster: cluster?.name ?? "", node: self?.name ?? "" },
    clusterId: cluster?.id ?? "",
  };
  const { text } = messageOf(news);
  const letter: Letter = {
    ...{ news, id: toHex(crypto.getRandomValues(new Uint8Array(12))) },
    subject: `[pentad ${news.cluster}] test message`,
    text: `This is a test of the notification "${target.name}".\n\n${text}`,
  };
  const { why } = await send(target, letter);
  // The command reports a failed test itself, so only its success is recorded: it ends the warning.
  if (why === null) await recordDeliveries(node, new Map([[target, null]]));
  return why;
}

/**
 * True if this node sends the cluster's notifications: either it is the manager, or there is no
 * quorum and it has the lowest ID among the nodes that it is in contact with.
 */
function speaks({ node, dc, quorate, nodes, failed }: Pick<
  StatusDocument,
  "node" | "dc" | "quorate" | "nodes" | "failed"
>): boolean {
  if (quorate && failed === null) return dc === node?.name;
  const [first] = nodes.filter(({ self, state }) => self || isThere(state))
    .toSorted((a, b) => a.id - b.id);
  return first?.self === true;
}

/** The node that is undergoing a drill at time `now`; null if none is. */
function drillIn(bytes: Uint8Array | null, now: number): string | null {
  const drill = parseDrill(bytes);
  return isUnderWay(drill, now) ? drill.node : null;
}

function toldIn(bytes: Uint8Array | null): ReadonlyMap<string, Told> {
  try {
    const all = JSON.parse(decodeText(bytes ?? new Uint8Array()) ?? "") as Record<string, Told>;
    return new Map(
      Object.entries(all).filter(([, { open, at, day }]) => {
        return Array.isArray(open) && Number.isFinite(at) && typeof day === "string";
      }),
    );
  } catch {
    // The file that records sent notifications is missing, or was edited by hand. At worst, a
    // message is sent again.
    return new Map();
  }
}

function printTold(all: ReadonlyMap<string, Told>): string {
  const sorted = [...all].toSorted(([a], [b]) => a < b ? -1 : 1);
  return `${JSON.stringify(Object.fromEntries(sorted))}\n`;
}
