/**
 * Scenarios of a cluster as text (`tests/scenarios/*.txt`): a timed list of events and, below a
 * line of dashes, the resulting log.
 *
 * ```text
 * # The owner loses power; the other node takes over once the owner is proven dead.
 * cluster nodes=2 witness
 * at 5 resource exec:web
 * at 12 power nodeA off
 * at 20 expect exec:web runs nodeB
 * end 25
 * ----
 * …
 * ```
 *
 * @module
 */
import { decodeText } from "../../../../mod/base/codec/bytes.ts";
import { type Reason, withReason } from "../../../../mod/base/reason.ts";
import { isResourceId, type ResourceId } from "../../../../mod/base/id.ts";
import type { ProfileName } from "../../../../mod/base/timing.ts";
import type { Fact } from "../../../../mod/streams.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { Checks } from "../../../../mod/sim/checks.ts";
import { SHARED_DISK, SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { CALM, type WorldOptions } from "../../../../mod/sim/options.ts";
import { OrderChecks } from "../order_checks.ts";
import { Hands } from "./scenario_host.ts";
import { SWITCH_MODES, type SwitchMode } from "../../../../mod/sim/host/power.ts";
import { expected, faultsOf, managerOf, shown } from "./scenario_look.ts";
import { Programs, renewKey } from "./scenario_mount.ts";
import { mountTree } from "../fuse/mounted_tree.ts";
import { useFaultyStores } from "../store/mod.ts";

/** Thrown for a scenario line that cannot be parsed or whose expectation was not met. */
export class ScenarioFault extends Error {
  override name = "ScenarioFault";
}

const DASHES = "----";

/** A scenario file: the text of the scenario, and the log that it expects. */
export interface ScenarioFile {
  readonly story: string;
  readonly log: string;
}

/** Splits a file into scenario and log. */
export function readScenario(text: string): ScenarioFile {
  const at = text.indexOf(`\n${DASHES}\n`);
  if (at < 0) return { story: `${text.trimEnd()}\n`, log: "" };
  return { story: text.slice(0, at + 1), log: text.slice(at + DASHES.length + 2) };
}

/** Serializes a scenario and its log. */
export function printScenario({ story, log }: ScenarioFile): string {
  return `${story}${DASHES}\n${log}`;
}

/** Runs a scenario and returns its log. Throws a ScenarioFault that names the faulty line. */
export function playScenario(story: string): string {
  const lines = story.split("\n").map((text, at) => ({ text: text.trim(), at: at + 1 }))
    .filter(({ text }) => text !== "" && !text.startsWith("#"));
  const [first, ...rest] = lines;
  const words = first?.text.split(/\s+/) ?? [];
  if (first === undefined || words[0] !== "cluster") {
    throw new ScenarioFault(`Line ${first?.at ?? 1}: a scenario begins with "cluster"`);
  }
  const value = (key: string) =>
    words.find((word) => word.startsWith(`${key}=`))?.slice(key.length + 1);
  const stage = new Stage({
    seed: Number(value("seed") ?? 1),
    nodes: Number(value("nodes") ?? 2),
    witness: words.includes("witness"),
    home: words.includes("remote"),
    profile: words.includes("standard") ? "standard" : "fast",
    watchdog: !words.includes("unarmed"),
    streams: value("streams")?.split(",") ?? null,
    spares: words.includes("spare") ? 1 : 0,
    mounts: words.includes("mounted"),
    aborts: !words.includes("no-abort"),
    facts: words.includes("facts"),
    ...(value("log") === undefined ? {} : { log: Number(value("log")) }),
  });
  for (const { text, at } of rest) stage.read(text, at);
  return stage.log();
}

/** The options in the first line of a scenario. */
interface StageOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly witness: boolean;
  /** Option `remote`: the witness is not a disk. */
  readonly home: boolean;
  /** Option `standard`: that timing profile instead of `fast`. */
  readonly profile: ProfileName;
  readonly watchdog: boolean;
  /**
   * Option `streams`, for example `streams=ha`: only messages from the named cores are logged. Null
   * if the option is not set, in which case messages from all cores are logged.
   */
  readonly streams: readonly string[] | null;
  readonly spares: number;
  /**
   * Option `mounted`: the configuration tree is mounted on every host, so that programs can use it.
   */
  readonly mounts: boolean;
  /** Option `no-abort`: the disk's target does not support PREEMPT AND ABORT. */
  readonly aborts: boolean;
  /**
   * Option `facts`: the log also contains the reasons behind routine messages, and behind the
   * notifications that the cores send each other. Each node logs each kind of reason only once.
   */
  readonly facts: boolean;
  /** Option `log=N`: a node keeps N applied log entries, and sends snapshots in small chunks. */
  readonly log?: number;
}

function shortLog(entries: number): Partial<WorldOptions> {
  return { logTailEntries: entries, logTailBytes: 0, snapshotChunkBytes: 500 };
}

class Stage {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #order: OrderChecks;
  readonly #admin: Admin;
  readonly #lines: string[] = [];
  readonly #rules = new Map<string, string>();
  readonly #healthChecks = new Map<string, string>();
  readonly #hands: Hands;
  readonly #programs: Programs;

  constructor(ask: StageOptions) {
    const { seed, nodes, witness, home, profile, watchdog, log, spares, mounts, aborts } = ask;
    const say = (node: SimNode, what: string) => {
      const time = (this.#cluster.world.now / 1000).toFixed(3).padStart(7);
      this.#lines.push(`${time} ${node.name} ${what}`);
    };
    const isTold = (stream: string) => ask.streams?.includes(stream) ?? true;
    const told = new Set<string>();
    const once = (node: SimNode, what: string, because: Reason) => {
      const key = `${node.name} ${what} ${because.code}`;
      if (!ask.facts || !isTold(what.split(".")[0] ?? "") || told.has(key)) return;
      told.add(key);
      say(node, withReason(`tells ${what}`, because));
    };
    this.#cluster = new SimCluster(seed, {
      shape: { nodes, witness, home, profile, aborts, ...(home && { disks: 1 }) },
      options: { ...CALM, watchdogPresent: watchdog, ...(log === undefined ? {} : shortLog(log)) },
      spares,
      events: {
        onFact: (node, fact) => {
          this.#checks.onFact(node, fact);
          if ("because" in fact) once(node, fact.fact, fact.because);
          const answer = this.#answered(fact);
          if (answer !== null) say(node, answer);
        },
        onSaying: (node, { stream, text, routine, because }) => {
          if (routine && because !== null) once(node, stream, because);
          if (routine || !isTold(stream)) return;
          say(node, `${stream} ${withReason(text, because)}`);
        },
        onLife: (node, what) => say(node, `host ${what}`),
      },
    });
    useFaultyStores(this.#cluster.site);
    if (mounts) mountTree(this.#cluster);
    this.#checks = new Checks(this.#cluster);
    this.#order = new OrderChecks(this.#cluster, this.#checks);
    this.#admin = new Admin(this.#cluster);
    const parts = { cluster: this.#cluster, checks: this.#checks, admin: this.#admin };
    this.#hands = new Hands(parts);
    this.#programs = new Programs(say);
    this.#cluster.site.plant.onChange((id, host, runs) =>
      say(this.#cluster.node(host), `plant ${id} ${runs ? "runs" : "is gone"}`)
    );
    this.#cluster.bootAll();
  }

  /** Carries out one line: `at SECONDS COMMAND…` or `end SECONDS`. */
  read(text: string, line: number): void {
    const [when, seconds, command = "", ...args] = text.split(/\s+/);
    const at = 1000 * Number(seconds);
    if (!Number.isFinite(at) || (when !== "at" && when !== "end")) {
      throw new ScenarioFault(
        `Line ${line}: "${text}" is neither "at SECONDS …" nor "end SECONDS"`,
      );
    }
    this.#cluster.world.runUntil(at);
    const [violation] = this.#checks.violations;
    if (violation !== undefined) {
      throw new ScenarioFault(`Before line ${line}: ${violation.rule}: ${violation.what}`);
    }
    if (when === "end") return;
    const shown = [command, ...args].join(" ");
    this.#lines.push(`${(at / 1000).toFixed(3).padStart(7)} > ${shown}`);
    const fault = this.#do(command, args);
    if (fault !== null) throw new ScenarioFault(`Line ${line}: ${fault}`);
  }

  log(): string {
    return this.#lines.map((line) => `${line}\n`).join("");
  }

  #do(command: string, args: readonly string[]): string | null {
    const { plant } = this.#cluster.site;
    const [first = "", second = ""] = args;
    switch (command) {
      case "resource":
      case "set":
        return this.#resource(first, args.slice(1));
      case "remove":
        if (isResourceId(first)) this.#admin.remove(first);
        return this.#admin.apply(), null;
      case "health-check":
        return this.#check(args);
      case "rule":
        return this.#rule(args);
      case "order":
        return this.#admin.order(args.join(" ").replaceAll(" ; ", "\n")), null;
      case "write":
        return this.#admin.write(first, args.slice(1).join(" ")), null;
      case "erase":
        return this.#admin.change(() => [{ op: "remove", path: first }]), null;
      case "move":
        return this.#move(first, second);
      case "fill":
        return this.#admin.write(first, "x".repeat(Number(second))), null;
      case "exit":
        return plant.crashProcess(first as ResourceId, second ? this.#index(second) : null), null;
      case "sick":
      case "well":
        return this.#sicken(first, command === "sick" ? args.slice(1).join(" ") : null);
      case "partition":
      case "cut":
      case "mute":
      case "lose":
      case "slow":
      case "arp":
      case "heal":
        return this.#disturb(command, args);
      case "switch":
        // The command is `switch NAME MODE`. NAME is the management board of a host (`nodeA`) or
        // one of its power outlets (`nodeA.1`).
        if (!isSwitchMode(second)) return SWITCH_MODES.join("|");
        return this.#cluster.site.power.set(first, second), null;
      case "clear":
        // Remove all SCSI reservation keys from the shared disk, as an administrator can. The same
        // happens on a SCSI target that does not persist them.
        this.#cluster.site.disks.disk(SHARED_DISK)?.reservations.wipe({ power: false });
        return null;
      case "expect":
        return expected(this.#cluster, (name) => this.#find(name), args);
      case "show":
        return this.#note(shown(this.#cluster, first));
      case "faults":
        for (const fault of faultsOf(this.#cluster)) this.#note(fault);
        return null;
      case "key":
        return renewKey(this.#cluster);
      case "make":
      case "unlock":
      case "save":
      case "hold":
      case "drop":
        return this.#programs.begin(command, this.#find(first), args.slice(1));
      default:
        return this.#hands.do(command, this.#find(first), args.slice(1));
    }
  }

  /** Changes the state of the network. */
  #disturb(
    command: "partition" | "cut" | "mute" | "lose" | "slow" | "arp" | "heal",
    args: readonly string[],
  ): null {
    const { network } = this.#cluster.site;
    const [first = "", second = ""] = args;
    switch (command) {
      case "partition":
        network.partition(args.map((group) => group.split("+").map((name) => this.#index(name))));
        return null;
      case "cut":
        network.cut({ from: this.#index(first), to: this.#index(second) });
        return null;
      case "mute":
        // `mute FROM TO` drops all datagrams in one direction. TCP data is resent, and still
        // arrives.
        network.degrade({ from: this.#index(first), to: this.#index(second) }, { loss: 1 });
        return null;
      case "lose":
        // `lose FROM TO PERCENT` drops that percentage of packets in one direction.
        network.degrade(
          { from: this.#index(first), to: this.#index(second) },
          { loss: Number(args[2]) / 100 },
        );
        return null;
      case "slow":
        for (const [from, to] of [[first, second], [second, first]] as const) {
          const delayMs = [Number(args[2]), Number(args[2])] as const;
          network.degrade({ from: this.#index(from), to: this.#index(to) }, { delayMs });
        }
        return null;
      case "arp": {
        // `arp FROM TO CLONE`: what FROM sends to the addresses of TO reaches CLONE.
        const way = { from: this.#index(first), to: this.#index(second) };
        network.redirect(way, this.#index(args[2] ?? ""));
        return null;
      }
      case "heal":
        network.heal();
        return null;
    }
  }

  #move(from: string, to: string): null {
    const parts = to.split("/").slice(0, -1);
    const parents = parts.map((_, at) => parts.slice(0, at + 1).join("/"));
    this.#admin.change((config) => [
      ...parents.filter((path) => config.stat(path) === null)
        .map((path) => ({ op: "mkdir", path }) as const),
      { op: "rename", path: from, to },
    ]);
    return null;
  }

  /** Adds a log line that does not belong to any node. */
  #note(line: string): null {
    this.#lines.push(`${" ".repeat(7)} = ${line}`);
    return null;
  }

  /**
   * Makes the resource's monitor fail from now on for the reason `why`, wherever the resource runs;
   * null lets it succeed again.
   */
  #sicken(id: string, why: string | null): string | null {
    const { plant } = this.#cluster.site;
    for (const host of plant.running().get(id as ResourceId) ?? []) {
      plant.sicken(id as ResourceId, host, why);
    }
    return null;
  }

  /**
   * Formats a node's response to a scenario command; null if the notification is not such a
   * response.
   */
  #answered(fact: Fact): string | null {
    if (fact.fact === "config.outcome" && fact.tag === "scenario") {
      const { outcome } = fact;
      return outcome.ok
        ? "answers: done"
        : `answers: ${outcome.problem.code}, ${outcome.problem.why}`;
    }
    if (fact.fact === "ha.answer") {
      return `answers: ${[fact.answer.outcome, fact.answer.text].filter(Boolean).join(", ")}`;
    }
    if (fact.fact === "config.verified") {
      const [first] = fact.report?.damaged ?? [];
      return `answers: ${first?.why ?? "no damage found"}`;
    }
    if (fact.fact === "storage.distress") return `reads: ${decodeText(fact.words) ?? "?"}`;
    if (fact.fact !== "config.forced") return null;
    const { problem, report, index } = fact;
    if (problem !== null) return `answers: ${problem.code}, ${problem.why}`;
    if (index !== null) return `answers: done at index ${index}`;
    return `answers: ${report.warnings.join("; ")}`;
  }

  /** Sets a rule: `KIND NAME key=value …`; without keys the rule is removed. */
  #rule([kind = "", name = "", ...properties]: readonly string[]): string | null {
    if (properties.length === 0) this.#rules.delete(name);
    else {
      const lines = properties.map((each) => `\t${each.replace("=", " ")}\n`);
      this.#rules.set(name, `${kind}: ${name}\n${lines.join("")}`);
    }
    const text = [...this.#rules.values()].join("\n");
    this.#order.hold(text);
    return this.#admin.write("ha/rules.cfg", text), null;
  }

  /** Sets a health check: `KIND NAME key=value …`; without keys the check is removed. */
  #check([kind = "", name = "", ...properties]: readonly string[]): null {
    const lines = properties.map((each) => `\t${each.replace("=", " ")}\n`);
    this.#healthChecks.set(
      name,
      lines.length === 0 ? "#\n" : `${kind}: ${name}\n${lines.join("")}`,
    );
    return this.#admin.write("ha/checks.cfg", [...this.#healthChecks.values()].join("\n")), null;
  }

  #resource(id: string, properties: readonly string[]): string | null {
    if (!isResourceId(id)) return `"${id}" is not a resource id`;
    const pairs = properties.map((each) => each.split("=") as [string, string]);
    this.#admin.set(id, Object.fromEntries(pairs));
    // Tell the checks that a resource with `recover_on=storage` may run on two nodes at once: after
    // a takeover it may still be running on its old node, where it can no longer write.
    const recoverOn = new Map(pairs).get("recover_on");
    if (recoverOn === "storage") this.#checks.writers.add(id);
    else if (recoverOn !== undefined) this.#checks.writers.delete(id);
    return this.#admin.apply(), null;
  }

  #index(name: string): number {
    return this.#cluster.all.indexOf(this.#find(name));
  }

  /** Finds a node by name; `dc` is the current manager. */
  #find(name: string): SimNode {
    const found = name === "dc"
      ? managerOf(this.#cluster)
      : this.#cluster.all.find((node) => node.name === name) ?? null;
    if (found === null) throw new ScenarioFault(`"${name}" is not a node`);
    return found;
  }
}

function isSwitchMode(word: string): word is SwitchMode {
  return (SWITCH_MODES as readonly string[]).includes(word);
}
