/**
 * An administrator of a simulated cluster, who changes its configuration files and issues commands
 * through any node that accepts writes.
 *
 * @module
 */
import { COMMANDS_FILE, RESOURCES_FILE } from "../base/tree_paths.ts";
import { NOTHING_DEFINED } from "../base/text/nothing_defined.ts";
import { decodeText, encodeText } from "../base/codec/bytes.ts";
import { requestId, type ResourceId } from "../base/id.ts";
import { checkClientWrite } from "../operations/record_writes.ts";
import type { NodeRuntime } from "../runtime/mod.ts";
import type { Operation, Outcome, Transaction } from "../streams.ts";
import type { SimCluster, SimNode } from "./cluster.ts";
import { Happening } from "./world.ts";

/** Delay before a configuration change is retried if no node can accept it. */
const AGAIN_MS = 500;
/** How long to wait for the answer to a change before retrying it. */
const PATIENCE_MS = 1000;
/**
 * Problem codes after which a request is resent unchanged, because it may succeed later or may
 * already have succeeded.
 */
const PASSING: readonly string[] = ["config.no-quorum", "config.unknown-outcome", "api.busy"];
/** Problem codes after which a change must be rebuilt for the current configuration tree. */
const OUTDATED: readonly string[] = [
  "config.exists",
  "config.not-found",
  "config.version-mismatch",
  "config.expired-request",
];

type ConfigTree = NodeRuntime["node"]["config"];
/** Builds a change based on the current configuration tree. */
type Make = (config: ConfigTree) => Pick<Transaction, "expect" | "operations">;

/** Changes the cluster's files as an administrator would. */
export class Admin {
  readonly #cluster: SimCluster;
  readonly #files = new Map<string, Changes>();
  readonly #sections = new Map<ResourceId, Map<string, string>>();
  readonly #signer = new Signer();

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Defines or changes a resource; {@link apply} writes the change. */
  set(id: ResourceId, properties: Readonly<Record<string, string>>): void {
    const section = this.#sections.get(id) ?? new Map([...wantsOf(id), ["state", "started"]]);
    for (const [key, value] of Object.entries(properties)) {
      if (value === "") section.delete(key);
      else section.set(key, value);
    }
    this.#sections.set(id, section);
  }

  /** Removes a resource; {@link apply} writes the change. */
  remove(id: ResourceId): void {
    this.#sections.delete(id);
  }

  /** Writes `ha/resources.cfg` with all changes made so far. */
  apply(): void {
    const sections = [...this.#sections.keys()].map((id) => this.section(id));
    this.write(RESOURCES_FILE, sections.join("\n") || NOTHING_DEFINED);
  }

  /** The resource's section of `ha/resources.cfg`; empty if the resource is not defined. */
  section(id: ResourceId): string {
    const properties = this.#sections.get(id);
    if (properties === undefined) return "";
    const [kind, name] = id.split(":");
    const lines = [...properties].map(([key, value]) => `\t${key} ${value}\n`);
    return `${kind}: ${name}\n${lines.join("")}`;
  }

  /** Sends a command to the HA manager; keeps commands that the manager has not read yet. */
  order(line: string): void {
    this.#want(COMMANDS_FILE, (config) => {
      const unread = decodeText(config.read(COMMANDS_FILE) ?? new Uint8Array()) ?? "";
      const version = config.stat(COMMANDS_FILE)?.version ?? 0;
      // A replica that lags would otherwise overwrite the previous command.
      const lags = this.#cluster.nodes.some(({ runtime }) =>
        (runtime?.node.config.stat(COMMANDS_FILE)?.version ?? 0) > version
      );
      return {
        // Make the write fail if the manager has consumed the pending commands in the meantime:
        // writing them back would run them twice.
        expect: unread === "" && !lags ? [] : [{ path: COMMANDS_FILE, version }],
        operations: wholeFile(config, COMMANDS_FILE, encodeText(`${unread}${line}\n`)),
      };
    });
  }

  /** Replaces a file; retries until a node has accepted or refused the write. */
  write(path: string, text: string): void {
    this.#want(
      path,
      (config) => ({ expect: [], operations: wholeFile(config, path, encodeText(text)) }),
    );
  }

  /**
   * Changes the configuration tree through any node that can write now, with the checks of its API;
   * does nothing if no node can.
   */
  change(make: (config: ConfigTree) => readonly Operation[]): void {
    const runtime = this.#cluster.nodes.find(isWritable)?.runtime;
    if (!runtime) return;
    const { config } = runtime.node;
    const operations = make(config);
    const verdict = checkClientWrite(config, { expect: [], operations, reason: "" });
    if ("problem" in verdict) return;
    this.propose(runtime, { expect: verdict.expect, operations });
  }

  /** Proposes a change once, through this node. */
  propose(runtime: NodeRuntime, change: ReturnType<Make>): void {
    const transaction = this.#signer.sign(runtime.node.config, change);
    runtime.request({ request: "config.propose", tag: this.#signer.tag(), transaction });
  }

  #want(path: string, make: Make): void {
    const changes = this.#files.get(path) ?? new Changes(this.#cluster, this.#signer);
    this.#files.set(path, changes);
    changes.add(make);
  }
}

/** Assigns IDs and tags to a simulated administrator's requests. */
class Signer {
  #requests = 0;
  #tags = 0;

  sign(config: ConfigTree, change: ReturnType<Make>): Transaction {
    const request = requestId((++this.#requests).toString(16).padStart(16, "0"));
    const { applied: base } = config.view();
    return { request, base, ...change, author: "admin", reason: "", time: 0 };
  }

  tag(): string {
    return `admin:${++this.#tags}`;
  }
}

/**
 * A queue of changes to one file. Each is retried until a node gives a final answer, and only then
 * is the next one sent: otherwise a delayed request could undo a later one.
 */
class Changes {
  readonly #cluster: SimCluster;
  readonly #signer: Signer;
  readonly #waiting: Make[] = [];
  readonly #again = new Happening(() => this.#ask());
  /**
   * The transaction for the oldest queued change; null if there is none, or if it must be rebuilt.
   */
  #transaction: Transaction | null = null;
  /**
   * Number of attempts to apply the oldest queued change; each attempt goes to a different node.
   */
  #tries = 0;

  constructor(cluster: SimCluster, signer: Signer) {
    this.#cluster = cluster;
    this.#signer = signer;
  }

  add(make: Make): void {
    this.#waiting.push(make);
    if (this.#waiting.length === 1) this.#ask();
  }

  #ask(): void {
    const { world, nodes } = this.#cluster;
    const [make] = this.#waiting;
    if (make === undefined) return;
    const able = nodes.filter(isWritable);
    const node = able[this.#tries++ % able.length];
    world.move(this.#again, world.now + (node === undefined ? AGAIN_MS : PATIENCE_MS));
    if (!node?.runtime) return;
    const { runtime, answers } = node;
    const { config } = runtime.node;
    // Reuse the transaction when retrying on another node, as the previous node may have died or
    // hung. This is safe, because the request ID prevents it from being applied twice.
    const transaction = this.#transaction ??= this.#signer.sign(config, make(config));
    const tag = this.#signer.tag();
    answers.set(tag, (outcome) => this.#onAnswer(transaction, outcome));
    runtime.request({ request: "config.propose", tag, transaction });
  }

  #onAnswer(transaction: Transaction, outcome: Outcome): void {
    const code = outcome.ok ? null : outcome.problem.code;
    if (transaction !== this.#transaction || (code !== null && PASSING.includes(code))) return;
    this.#transaction = null;
    this.#tries = 0;
    if (code === null || !OUTDATED.includes(code)) this.#waiting.shift();
    // Send the next request from a later simulation event, because the node that just answered must
    // not be re-entered.
    this.#cluster.world.move(this.#again, this.#cluster.world.now);
  }
}

function isWritable({ runtime }: SimNode): boolean {
  return runtime?.board.position?.writable === true;
}

/** The operations that replace a file, or create it with its directories. */
export function wholeFile(
  config: ConfigTree,
  path: string,
  data: Uint8Array,
): readonly Operation[] {
  const parts = path.split("/");
  const parents = parts.slice(1).map((_, at) => parts.slice(0, at + 1).join("/"));
  return [
    ...parents.filter((parent) => config.stat(parent) === null).map((parent) =>
      ({ op: "mkdir", path: parent }) as const
    ),
    config.stat(path) === null ? { op: "create", path } : { op: "truncate", path, size: 0 },
    { op: "write", path, offset: 0, data },
  ];
}

/** The properties that a new resource gets, depending on its kind. */
function wantsOf(id: ResourceId): readonly (readonly [string, string])[] {
  if (id.startsWith("exec:")) return [["command", "run"]];
  // Shorten the stop timeout: the default of two minutes exceeds the time that the simulation
  // allows a cluster to settle after its faults are repaired.
  if (id.startsWith("vm:")) return [["stop_timeout", "10"]];
  return id.startsWith("ocf:") ? [["agent", "sim:Dummy"]] : [];
}
