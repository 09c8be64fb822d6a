/** Scenario commands that act on a host, and those that an administrator issues. @module */
import { encodeText } from "../../../../mod/base/codec/bytes.ts";
import { requestId, type ResourceId } from "../../../../mod/base/id.ts";
import type { ShutdownHow } from "../../../../mod/base/cluster/shutdown.ts";
import type { Request } from "../../../../mod/streams.ts";
import { FENCE_FILE, POWER_FILE, withPower } from "../../../../mod/ha/mod.ts";
import type { Admin } from "../../../../mod/sim/admin.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import { SHARED_DISK, type SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { Membership } from "../runs/membership.ts";
import type { HostSize } from "../../../../mod/sim/host/load.ts";
import { switchSection } from "../../../../mod/sim/host/power.ts";
import { PROBE_MODES } from "../../../../mod/sim/host/probes.ts";
import { restartDaemon } from "../../../../mod/sim/restart.ts";
import { cloneNode } from "../host/spares.ts";
import { storeOf } from "../store/mod.ts";

/** Time between the steps of a join. */
const NUDGE_MS = 100;
/** What a host reports after `spoil`, and after `misjudge`, which leaves its starts working. */
const SPOILED = { cause: "program-missing", what: "its program is missing", remedy: "install it" };

/** The parts of a scenario on which its commands act. */
export interface HandParts {
  readonly cluster: SimCluster;
  readonly checks: Checks;
  readonly admin: Admin;
}

export class Hands {
  readonly #parts: HandParts;
  /** For each saved database, by node name, a function that restores it. */
  readonly #kept = new Map<string, () => void>();
  /** The sections that have been written to the fence device file. */
  readonly #switches: string[] = [];

  /** The content of the file `ha/power`, which records the state of each node's power supply. */
  #power = "";

  constructor(parts: HandParts) {
    this.#parts = parts;
  }

  /** Reports a node's power supply, as `pentad ups` does. */
  #supply(name: string, state: string): string | null {
    if (state !== "mains" && state !== "battery" && state !== "low") return "mains|battery|low";
    const { cluster, admin } = this.#parts;
    const members = cluster.nodes.map((each) => ({
      name: each.name,
      boot: each.runtime?.boot ?? null,
    }));
    const battery = state === "mains" ? null : state;
    this.#power = withPower(this.#power, members, { name, battery });
    return admin.write(POWER_FILE, this.#power), null;
  }

  /** Carries out a command on a node; returns null, or why it cannot be done. */
  do(command: string, node: SimNode, args: readonly string[]): string | null {
    const { cluster, checks } = this.#parts;
    const { host, runtime, name } = node;
    const [argument = "", second = "0"] = args;
    switch (command) {
      case "power":
        if (argument === "on") host.powerOn();
        else host.powerCut(null);
        return null;
      case "crash":
        return host.crashDaemon(), null;
      case "pause":
        return host.pauseDaemon(1000 * Number(argument)), null;
      case "hang":
        return host.hang(1000 * Number(argument)), null;
      case "load":
        host.load.set({ load: Number(argument), memory: Number(second), ioDelay: 0 });
        return null;
      case "size":
        host.load.size = sizeOf(args);
        return null;
      case "supply":
        return this.#supply(name, argument);
      case "break":
      case "mend":
        return host.processes.refuse(argument as ResourceId, command === "break"), null;
      case "jam":
        return host.processes.jam(argument as ResourceId), null;
      case "free":
        return host.processes.free(argument as ResourceId), null;
      case "disk": {
        if (argument !== "ok" && argument !== "hung" && argument !== "failing") {
          return "ok|hung|failing";
        }
        const at = cluster.all.indexOf(node);
        return cluster.site.disks.setPath(at, SHARED_DISK, argument), null;
      }
      case "shutdown":
        if (argument === "restart") {
          return restartDaemon(cluster, node, 1000 * Number(second) || undefined), null;
        }
        runtime?.request({
          request: "ha.shutdown",
          tag: "scenario",
          ...(isHow(argument) ? { how: argument } : {}),
        });
        return null;
      case "verify":
        return runtime?.request({ request: "config.verify", tag: "scenario" }), null;
      case "clone":
        return cloneNode(cluster, node), null;
      case "drift":
        checks.allowDrift(node);
        host.crashDaemon();
        return storeOf(host).drift() ? null : "the tree contains no file";
      case "keep":
        this.#kept.set(name, storeOf(host).copy());
        return null;
      case "put-back":
        host.crashDaemon();
        return this.#kept.get(name)?.(), null;
      default:
        return this.#harm(command, node, args);
    }
  }

  #harm(command: string, node: SimNode, args: readonly string[]): string | null {
    const [argument = ""] = args;
    const store = storeOf(node.host);
    switch (command) {
      case "quit":
        return node.host.processes.quit(argument as ResourceId), null;
      case "spoil":
      case "unspoil":
        return node.host.spoil(argument as ResourceId, command === "spoil" ? SPOILED : null), null;
      case "misjudge":
        return node.host.inspection.obstacles.set(argument as ResourceId, SPOILED), null;
      case "damage":
        store.damage("log entry 3 fails its CRC-32 check");
        return node.host.crashDaemon(), null;
      case "lie":
        if (argument !== "dropped" && argument !== "misdirected") return "dropped|misdirected";
        return store.lie(argument), null;
      case "probe": {
        // The command is `probe NODE CHECK MODE`.
        const mode = PROBE_MODES.find((each) => each === args[1]);
        if (mode === undefined) return PROBE_MODES.join("|");
        return node.host.probes.set(argument, mode), null;
      }
      case "carrier": {
        // The command is `carrier NODE INTERFACE STATE`. The heartbeat is not affected.
        const state = (["up", "down", "missing"] as const).find((each) => each === args[1]);
        if (state === undefined) return "up|down|missing";
        return node.host.links.set(argument, state), null;
      }
      case "io-error":
        return store.failOnce(), null;
      case "rot":
        return store.damage(`tree row ${argument} fails its CRC-32 check`), null;
      case "trouble": {
        // Sets the message that the node writes to the shared disk before its lease expires, which
        // a real daemon builds from its recent events: `trouble NODE TEXT…`.
        const words = encodeText(args.join(" "));
        return node.runtime?.request({ request: "storage.distress", words }), null;
      }
      case "full":
        return store.failCommits(argument === "off" ? null : "database or disk is full"), null;
      default:
        return this.#administer(command, node, args);
    }
  }

  #administer(command: string, node: SimNode, args: readonly string[]): string | null {
    const [argument = "", level = "1"] = args;
    const { admin } = this.#parts;
    const { id, name, incarnation } = node;
    switch (command) {
      case "reboot":
        return admin.order(`reboot ${name} ${incarnation?.boot ?? ""}`), null;
      case "confirm-dead":
        return admin.order(`confirm-dead ${name}`), null;
      case "restart": {
        // The command is `restart NODE ID…`.
        const key = String(this.#parts.cluster.world.now);
        const ids = args as readonly ResourceId[];
        node.runtime?.request({ request: "ha.restart-resources", tag: "scenario", ids, key });
        return null;
      }
      case "reload":
        node.runtime?.request({
          request: "ha.reload",
          tag: "scenario",
          id: argument as ResourceId,
        });
        return null;
      case "fence": {
        // The command is `fence NODE [PLUG [LEVEL]]`.
        this.#switches.push(switchSection(name, argument || name, Number(level)));
        return admin.write(FENCE_FILE, this.#switches.join("\n")), null;
      }
      case "transfer":
        return this.#ask({ request: "config.transfer", tag: "scenario", to: id });
      case "join":
        return this.#letIn();
      case "member-remove":
        return this.#ask({
          ...{ request: "config.change-spec", tag: "scenario" },
          change: { change: "remove", node: id },
        });
      case "force-single":
        return this.#force(node, argument === "accepted");
      default:
        return `"${command}" is not a command`;
    }
  }

  /** Starts adding the simulation's extra host to the cluster; the join completes later. */
  #letIn(): null {
    const { cluster: { world }, cluster, admin } = this.#parts;
    const members = new Membership(cluster, admin);
    members.obey({ at: world.now, order: "join", to: null });
    const nudge = () => {
      members.nudge();
      world.after(NUDGE_MS, nudge);
    };
    nudge();
    return null;
  }

  /** Sends a request to the first node that accepts writes. */
  #ask(request: Request): string | null {
    const { nodes } = this.#parts.cluster;
    const found = nodes.find(({ runtime }) => runtime?.board.position?.writable === true);
    if (!found?.runtime) return "no node can write";
    return found.runtime.request(request), null;
  }

  #force(node: SimNode, commit: boolean): string | null {
    const { name, runtime } = node;
    if (commit) this.#parts.checks.allowLoss(node);
    const ask = {
      ...{ commit, id: requestId("00000000000000ff"), author: `root@${name}`, time: 0 },
      reason: "force-single, accept-risk=data-loss",
    };
    runtime?.request({ request: "config.force-single", tag: "scenario", ask });
    return runtime === null ? `${name} is not running` : null;
  }
}

function isHow(word: string): word is ShutdownHow {
  return word === "reboot" || word === "poweroff";
}

/**
 * Reads `GIBIBYTES CORES ID=CORES …`: the capacity of a host, and the cores that each resource uses
 * there.
 */
function sizeOf([memory, cores, ...uses]: readonly string[]): HostSize {
  return {
    ...{ memory: Number(memory) * 1024 ** 3, cores: Number(cores) },
    uses: new Map(uses.map((each) => {
      const [id = "", used] = each.split("=");
      return [id as ResourceId, Number(used)];
    })),
  };
}
