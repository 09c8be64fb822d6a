/**
 * Builds the history of a resource: what happened to it, and why. The history is derived from the
 * transactions that wrote `ha/manager_status`, from users' commands and from the definitions. Every
 * member stores this data, so the history is available even if the node that was the manager has
 * since failed.
 *
 * @module
 */
import { decodeText, equalBytes } from "../base/codec/bytes.ts";
import { NODE_ID_MAX, type NodeId, nodeId, type ResourceId } from "../base/id.ts";
import { formatReason, type Reason } from "../base/reason.ts";
import { refuses } from "../base/problem/refusal.ts";
import { fileText } from "./files/text.ts";
import { parseSections, propertiesOf } from "./files/section_config.ts";
import {
  EMPTY_STATUS,
  type Instance,
  type ManagerStatus,
  type NodeEntry,
  parseStatus,
  type ServiceEntry,
} from "./files/manager_status.ts";

/** The content of a file before and after a transaction; null if the file did not exist. */
export interface FileChange {
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
}

/** One transaction, with its changes to the files of the HA core. */
export interface WrittenStep {
  readonly txn_id: number;
  /** Seconds since 1970, by the clock of the transaction's author. */
  readonly time: number;
  readonly author: string;
  /** Why the transaction was written, according to its author. */
  readonly reason: string;
  readonly status: FileChange | null;
  readonly commands: FileChange | null;
  readonly resources: FileChange | null;
  /** The operations on the resource that this transaction began or gave up, such as a restart. */
  readonly operations?: readonly string[];
}

/** A transaction, reduced to what the history of one resource needs, because files may be large. */
export interface StoryStep extends Pick<WrittenStep, "txn_id" | "time" | "author"> {
  /** Nodes whose entry in `ha/manager_status` changed. */
  readonly nodes: readonly {
    readonly node: NodeId;
    readonly old: NodeEntry;
    readonly now: NodeEntry;
  }[];
  /** How the manager's decision about the resource changed; null if it did not. */
  readonly service: { readonly old: ServiceEntry | null; readonly now: ServiceEntry | null } | null;
  /** Commands that were given to the manager. */
  readonly orders: readonly string[];
  readonly operations: readonly string[];
  /** Why the manager refused a command about the resource; empty if it did not. */
  readonly refused: string;
  /**
   * The resource's old and new definition, each as one line (empty if there was none); null if the
   * definition did not change.
   */
  readonly definition: { readonly old: string; readonly now: string } | null;
}

/**
 * One line of the history: something that happened to the resource or to a node that it was on, or
 * something that a user requested.
 */
export interface StoryLine {
  readonly txn_id: number;
  readonly time: number;
  readonly author: string;
  readonly about: "resource" | "node" | "order" | "definition";
  readonly text: string;
  readonly code: string | null;
  readonly why: string;
  /** Index of the line that describes the cause of this one; null if none is known. */
  readonly cause: number | null;
}

/** Returns the name of a node. */
export type NameOf = (node: NodeId) => string;

/** Reduces transactions, one after the other, to what the history of one resource needs. */
export class StoryReader {
  readonly #id: ResourceId;
  /**
   * The last parsed `ha/manager_status`. It is cached because the content after one transaction is
   * also the content before the next.
   */
  #known: { readonly bytes: Uint8Array; readonly status: ManagerStatus } | null = null;

  constructor(id: ResourceId) {
    this.#id = id;
  }

  /** Returns the reduced transaction, and whether it says anything about the resource itself. */
  read(step: WrittenStep): StoryStep & { readonly own: boolean } {
    const { txn_id, time, author, reason, status, commands, resources, operations = [] } = step;
    // Parse the new `ha/manager_status` first, so that the old one stays cached: a
    // caller that reads the transactions in reverse order needs it next.
    const now = this.#statusIn(status?.after ?? null);
    const old = this.#statusIn(status?.before ?? null);
    const nodes = status === null ? [] : [...now.nodes].flatMap(([node, entry]) => {
      const before = old.nodes.get(node);
      return before === undefined || sameNode(before, entry)
        ? []
        : [{ node, old: before, now: entry }];
    });
    const [was, is] = [old.services.get(this.#id) ?? null, now.services.get(this.#id) ?? null];
    const service = status === null || printed(was) === printed(is) ? null : { old: was, now: is };
    const [from, to] = [resources?.before ?? null, resources?.after ?? null].map((each) =>
      definitionIn(each, this.#id)
    ) as [string, string];
    const definition = resources === null || from === to ? null : { old: from, now: to };
    const orders = commands === null ? [] : ordersIn(commands);
    const refused = refuses(reason, this.#id) ? reason : "";
    const own = service !== null || definition !== null || refused !== "" ||
      operations.length > 0 ||
      orders.some((line) => line.split(/\s+/)[1] === this.#id);
    return { txn_id, time, author, nodes, service, orders, operations, refused, definition, own };
  }

  #statusIn(bytes: Uint8Array | null): ManagerStatus {
    if (bytes === null) return EMPTY_STATUS;
    if (this.#known !== null && equalBytes(this.#known.bytes, bytes)) return this.#known.status;
    const status = parseStatus(bytes) ?? EMPTY_STATUS;
    this.#known = { bytes, status };
    return status;
  }
}

/**
 * Returns the history of a resource; both `steps` and the lines go from the oldest to the newest.
 */
export function storyOf(
  id: ResourceId,
  steps: readonly StoryStep[],
  nameOf: NameOf,
): readonly StoryLine[] {
  const teller = new Teller(id, nameOf);
  for (const step of steps) teller.hear(step);
  return teller.told();
}

class Teller {
  readonly #lines: StoryLine[] = [];
  /**
   * Indexes of the lines that are always shown in the resource's history. Any other line is shown
   * only if it is the cause of a line that is shown.
   */
  readonly #own = new Set<number>();
  readonly #id: ResourceId;
  readonly #nameOf: NameOf;
  /** Index of the newest history line about each node, by the node's name. */
  readonly #nodes = new Map<string, number>();
  /**
   * For each node or resource, the index of the newest history line with a user command about it.
   */
  readonly #orders = new Map<string, number>();
  /** Index of the newest history line about the resource's state. */
  #resource: number | null = null;
  /** Index of the newest history line about the resource's definition. */
  #definition: number | null = null;
  /** The node to which the manager last assigned the resource. */
  #at: NodeId | null = null;

  constructor(id: ResourceId, nameOf: NameOf) {
    this.#id = id;
    this.#nameOf = nameOf;
  }

  hear(step: StoryStep): void {
    const { definition, service } = step;
    for (const text of step.operations) this.#tell(step, { about: "order", text, own: true });
    if (definition !== null) {
      const { old, now } = definition;
      const text = now === ""
        ? "removed from the file"
        : `${old === "" ? "defined" : "changed"}: ${now}`;
      this.#definition = this.#tell(step, { about: "definition", text, own: true });
    }
    for (const text of step.orders) this.#hearOrder(step, text);
    if (step.refused !== "") {
      const cause = this.#orders.get(this.#id) ?? null;
      this.#tell(step, { about: "order", text: step.refused, cause, own: true });
      this.#orders.delete(this.#id);
    }
    for (const each of step.nodes) this.#hearNode(step, each);
    if (service !== null) this.#hearService(step, service);
  }

  told(): StoryLine[] {
    for (let at = this.#lines.length - 1; at >= 0; at--) {
      const cause = this.#lines[at]?.cause ?? null;
      if (this.#own.has(at) && cause !== null) this.#own.add(cause);
    }
    const kept = this.#lines.flatMap((line, at) => this.#own.has(at) ? [{ line, at }] : []);
    const places = new Map(kept.map(({ at }, place) => [at, place]));
    return kept.map(({ line }) => ({
      ...line,
      cause: line.cause === null ? null : places.get(line.cause) ?? null,
    }));
  }

  #hearOrder(step: StoryStep, text: string): void {
    const [order = "", subject = ""] = text.split(/\s+/);
    const isKnown = this.#resource !== null || this.#definition !== null;
    const own = subject === this.#id || (isKnown && (order === "arm" || order === "disarm"));
    if (order === "migrate" && !own) return;
    const line = this.#tell(step, { about: "order", text, own });
    this.#orders.set(subject, line);
    // A command may refer to a former member by its node ID instead of its name.
    const number = Number(/^#?(\d{1,5})$/.exec(subject)?.[1] ?? 0);
    if (number >= 1 && number <= NODE_ID_MAX) this.#orders.set(this.#nameOf(nodeId(number)), line);
  }

  #hearService(step: StoryStep, { old, now }: NonNullable<StoryStep["service"]>): void {
    const place = (entry: ServiceEntry | null) =>
      entry === null
        ? "forgotten"
        : entry.instances?.length
        ? entry.instances.map(({ state, node }) => `${state} on ${this.#nameOf(node)}`).join(", ")
        : entry.state + (entry.node === null ? "" : ` on ${this.#nameOf(entry.node)}`);
    const text = old === null ? place(now) : `${place(old)} → ${place(now)}`;
    const why = now?.why ?? changedInstance(old, now)?.why ?? null;
    const from = old === null || old.node === null ? null : this.#nameOf(old.node);
    const cause = this.#causeOf({ why, from, waited: old?.state });
    this.#at = now?.node ?? null;
    this.#resource = this.#tell(step, { about: "resource", text, why, cause, own: true });
  }

  #hearNode(step: StoryStep, { node, old, now }: StoryStep["nodes"][number]): void {
    const name = this.#nameOf(node);
    const given = this.#orders.get(name);
    // A user command is carried out only once, so it can explain at most one event in the history.
    const order = (...verbs: string[]) => {
      if (given === undefined || !verbs.includes(this.#verbAt(given))) return null;
      this.#orders.delete(name);
      return given;
    };
    const tell = (text: string, cause: number | null = null, why: Reason | null = null) => {
      const line = { about: "node", text: `${name}: ${text}`, why, cause } as const;
      this.#nodes.set(name, this.#tell(step, { ...line, own: node === this.#at }));
    };
    if (old.state !== now.state) {
      const proof = now.state === "dead" ? `, proof=${now.proof ?? "wait"}` : "";
      // Only a node's transition to `dead` has a cause within the history. Why a node fell silent
      // or came back is not recorded there.
      const cause = now.state !== "dead"
        ? null
        : now.proof === "confirmed"
        ? order("confirm-dead")
        : this.#nodes.get(name) ?? null;
      tell(`${old.state} → ${now.state}${proof}`, cause, now.why);
    }
    if (old.maintenance !== now.maintenance) {
      tell(`maintenance ${now.maintenance ? "on" : "off"}`, order("maintenance"));
    }
    if (old.shutdown?.how !== now.shutdown?.how) {
      const text = now.shutdown === null ? "back" : `shutting down, ${now.shutdown.how}`;
      tell(text, order("shutdown", "reboot", "maintenance"));
    }
  }

  #verbAt(line: number): string {
    return this.#lines[line]?.text.split(" ")[0] ?? "";
  }

  /**
   * Returns the index of the history line whose event caused a decision about the resource, judging
   * by the reason that the manager gave.
   */
  #causeOf(
    { why, from, waited }: {
      readonly why: Reason | null;
      readonly from: string | null;
      readonly waited: string | undefined;
    },
  ): number | null {
    const node = from === null ? null : this.#nodes.get(from) ?? null;
    switch (why?.code) {
      case "ha.requested":
        return this.#definition;
      case "ha.migrated":
      case "ha.migration-failed":
      case "ha.transfer-failed":
        return this.#orders.get(this.#id) ?? this.#resource;
      case "ha.node-fail":
      case "ha.drained":
      case "ha.parted":
      case "ha.recovered-stopped":
      case "ha.frozen":
      case "ha.thawed":
      case "ha.adopted":
        return node;
      case "ha.evicted":
      case "ha.outweighed":
        // The results of checks are not in the history.
        return null;
      case "ha.home":
        return this.#nodes.get(String(why.args.node)) ?? null;
      default:
        // The resource was assigned to a node. Its previous state shows whether the cause was a
        // node failure, a move or a change to its definition.
        if (waited === "fence" || waited === "recovery") return node ?? this.#resource;
        return waited === undefined || waited === "stopped" ? this.#definition : this.#resource;
    }
  }

  #tell(
    { txn_id, time, author }: StoryStep,
    { about, text, own, why = null, cause = null }: Pick<StoryLine, "about" | "text"> & {
      readonly own: boolean;
      readonly why?: Reason | null;
      readonly cause?: number | null;
    },
  ): number {
    const said = why === null ? "" : formatReason(why);
    const line = { txn_id, time, author, about, text, code: why?.code ?? null, why: said, cause };
    const at = this.#lines.push(line) - 1;
    if (own) this.#own.add(at);
    return at;
  }
}

/** True if two status entries of a node agree in every field that a resource's history shows. */
function sameNode(a: NodeEntry, b: NodeEntry): boolean {
  return a.state === b.state && a.maintenance === b.maintenance &&
    a.shutdown?.how === b.shutdown?.how;
}

/**
 * Returns, as text, the fields of a resource's status entry whose changes appear in the history.
 */
function printed(entry: ServiceEntry | null): string {
  const { state, node, target, why, instances = [] } = entry ?? {};
  const places = instances.map((each) => [each.node, each.state]);
  return JSON.stringify([state, node, target, why?.code, places]);
}

function changedInstance(old: ServiceEntry | null, now: ServiceEntry | null): Instance | undefined {
  return now?.instances?.find(({ node, state }) =>
    old?.instances?.find((each) => each.node === node)?.state !== state
  );
}

/** Returns the commands that a transaction added. */
function ordersIn({ before, after }: FileChange): string[] {
  const old = linesOf(before);
  return linesOf(after).filter((line) => !old.includes(line));
}

function linesOf(bytes: Uint8Array | null): string[] {
  const text = bytes === null ? "" : decodeText(bytes) ?? "";
  return text.split("\n").map((line) => line.trim()).filter((line) => line !== "");
}

/** Returns the definition of a resource as one line; empty if there is none. */
function definitionIn(bytes: Uint8Array | null, id: ResourceId): string {
  const section = parseSections(fileText(bytes).text).sections
    .find((each) => `${each.type}:${each.id}` === id);
  if (section === undefined) return "";
  const all = [...propertiesOf(section)].map(([key, value]) => `${key} ${value}`);
  return all.length === 0 ? "no properties" : all.join(", ");
}
