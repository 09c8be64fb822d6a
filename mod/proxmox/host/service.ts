/** What the daemon does for its host: the order at boot and shutdown, SSH, the firewall. @module */
import { DISKS_FOLDER, parseDisk } from "../../base/cluster/replicated_disk.ts";
import type { Settings } from "../../base/settings.ts";
import { touches } from "../../base/tree_paths.ts";
import { every } from "../../host/linux/system/periodic.ts";
import type { ProxmoxHostFault } from "../../node/view.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Fact } from "../../streams.ts";
import { COROSYNC_CONF } from "../adoption/corosync_conf.ts";
import { renderMemberList } from "../cluster_page/member_list.ts";
import { keepInstalled } from "../storage/installation.ts";
import { followBootOrder } from "./boot_order.ts";
import { FAULT_LOOK_MS, FaultWatch, LOCAL_PROBE } from "./fault_watch.ts";
import { firewallPath, type Ports, portsOf, withRules } from "./firewall_rules.ts";
import { KeyCopy } from "./key_copy.ts";
import { withPveKeys } from "./node_keys.ts";
import { ROOT_KEYS, TREE_KEYS } from "./paths.ts";

/** A change waits up to this long, so that it is not made between two writes of an editor. */
const REPAIR_MS = 2000;

export interface HostParts {
  readonly runtime: NodeRuntime;
  readonly settings: Settings;
  readonly say: (text: string, code?: string) => void;
  /** Stops or moves this node's resources, because the host is shutting down. */
  readonly drain: () => Promise<void>;
  /** Edits a file in the tree; `edit` returns null to change nothing. */
  readonly editText: (
    path: string,
    edit: (text: string) => string | null,
    reason: string,
  ) => Promise<void>;
}

export class HostService {
  readonly #parts: HostParts;
  readonly #keys: KeyCopy;
  readonly #watch: FaultWatch;
  #cancels: readonly (() => void)[] | null = null;
  #isRepairDue = true;
  #isRepairing = false;

  constructor(parts: HostParts) {
    this.#parts = parts;
    this.#keys = new KeyCopy(ROOT_KEYS, parts.say);
    this.#watch = new FaultWatch(
      LOCAL_PROBE,
      ({ what }) => parts.say(what, "proxmox.host-changed"),
    );
  }

  get faults(): readonly ProxmoxHostFault[] {
    return this.#watch.faults;
  }

  onFact(fact: Fact): void {
    if (fact.fact === "config.spec") this.#isRepairDue = true;
    if (fact.fact !== "config.applied") return;
    const { runtime, settings } = this.#parts;
    this.#cancels ??= this.#begin();
    const hasNewKeys = touches(fact, TREE_KEYS);
    if (hasNewKeys) this.#keys.set(runtime.node.config.read(TREE_KEYS));
    this.#isRepairDue ||= hasNewKeys || touches(fact, firewallPath(settings.name)) ||
      touches(fact, DISKS_FOLDER) || touches(fact, COROSYNC_CONF);
  }

  close(): void {
    for (const cancel of this.#cancels ?? []) cancel();
    this.#cancels = [];
  }

  #begin(): readonly (() => void)[] {
    const { runtime, drain, say } = this.#parts;
    const holdStarts = (isHeld: boolean) => runtime.request({ request: "ha.hold-starts", isHeld });
    return [
      followBootOrder({ holdStarts, drain, say }),
      keepInstalled(this.#parts.settings, say),
      every(FAULT_LOOK_MS, () => void this.#watch.look(performance.now())),
      every(REPAIR_MS, () => {
        this.#keys.write();
        if (this.#isRepairDue && !this.#isRepairing) this.#repair();
      }),
    ];
  }

  /** Restores what pentad needs in files that users and Proxmox VE also write. */
  async #repair(): Promise<void> {
    const { runtime, settings, editText } = this.#parts;
    const { config } = runtime.node;
    if (!config.view().quorate || config.stat(`nodes/${settings.name}`) === null) return;
    this.#isRepairDue = false;
    this.#isRepairing = true;
    const withPorts = (text: string) => withRules(text, this.#ports());
    const withMembers = (text: string) => renderMemberList(text, runtime.spec);
    try {
      await editText(firewallPath(settings.name), ifChanged(withPorts), "the cluster's ports");
      await editText(TREE_KEYS, ifChanged(withPveKeys), "migrations need port forwarding");
      await editText(COROSYNC_CONF, ifChanged(withMembers), "the cluster's members");
    } catch {
      this.#isRepairDue = true;
    }
    this.#isRepairing = false;
  }

  #ports(): Ports {
    const { runtime: { node: { config }, spec }, settings } = this.#parts;
    const { udp, tcp } = portsOf([settings, settings.bind, ...spec.members]);
    const disks = (config.list(DISKS_FOLDER) ?? []).flatMap(({ path }) => {
      const bytes = config.read(path);
      return (bytes && parseDisk(bytes))?.port ?? [];
    });
    return { udp, tcp: [...tcp, ...disks] };
  }
}

function ifChanged(edit: (text: string) => string): (text: string) => string | null {
  return (text) => {
    const edited = edit(text);
    return edited === text ? null : edited;
  };
}
