/** The two hosts, the two storages and the range of VMIDs that the user has named. @module */
import { isNodeName } from "../../mod/base/id.ts";
import {
  isEnabledOn,
  PLAIN_TYPES,
  type Storage,
  storagesOf,
} from "../../mod/base/proxmox/storages.ts";
import { STORAGE_TYPE } from "../../mod/base/volumes/volume.ts";
import { refuseArguments, wholeArgument } from "../usage.ts";
import { Host } from "./host.ts";

/** The reference is Proxmox VE's own storage, and the candidate is pentad's. */
export type Side = "reference" | "candidate";
export type Twins<Value> = Readonly<Record<Side, Value>>;

export const VMID_COUNT = 100;
export const CLUSTER_OPTIONS = {
  "hosts": { type: "string", default: "" },
  "ssh": { type: "string", default: "ssh -o BatchMode=yes root@%h" },
  "reference": { type: "string", default: "local-lvm" },
  "storage": { type: "string", default: "pentad" },
  "first-id": { type: "string", default: "990000" },
  "yes": { type: "boolean", default: false },
} as const;

type ClusterArguments = Readonly<Record<Exclude<keyof typeof CLUSTER_OPTIONS, "yes">, string>>;

export function mapSides<Value>(make: (side: Side) => Value): Twins<Value> {
  return { reference: make("reference"), candidate: make("candidate") };
}

export async function awaitSides<Value>(
  make: (side: Side) => Promise<Value>,
): Promise<Twins<Value>> {
  const [reference, candidate] = await Promise.all([make("reference"), make("candidate")]);
  return { reference, candidate };
}

export class Cluster {
  /** It has all guests of the reference, which cannot fail over, so it never loses power. */
  readonly first: Host;
  readonly second: Host;
  readonly storages: Twins<Storage>;
  readonly firstId: number;
  /** Holds the images and backups on each host. */
  readonly folder: string;
  isSecondOff = false;

  constructor([first, second]: readonly [Host, Host], storages: Twins<Storage>, firstId: number) {
    this.first = first;
    this.second = second;
    this.storages = storages;
    this.firstId = firstId;
    this.folder = `/var/tmp/pentad-compare-${firstId}`;
  }

  /** Exits if the arguments do not name two hosts that have both storages. */
  static async connect(values: ClusterArguments, { isSecondOff = false } = {}): Promise<Cluster> {
    const firstId = wholeArgument("first-id", values["first-id"], 10 ** 9 - VMID_COUNT);
    if (firstId < 100) refuseArguments("--first-id takes at least 100");
    const names = [...new Set(values.hosts.split(","))];
    const [first, second, third] = names.map((name) =>
      new Host(name, values.ssh.replaceAll("%h", name))
    );
    if (!first || !second || third || !names.every(isNodeName)) {
      refuseArguments("--hosts takes the names of two nodes, such as pve1,pve2");
    }

    for (const host of isSecondOff ? [first] : [first, second]) {
      const name = await host.must("hostname -s").catch((error) =>
        refuseArguments(`--ssh does not reach ${host.name}. ${error.message}`)
      );
      if (name.trim() !== host.name) refuseArguments(`${host.name} calls itself ${name.trim()}`);
    }

    const storages = storagesOf(await first.must("cat /etc/pve/storage.cfg"));
    const find = (id: string, types: readonly string[]) => {
      const found = storages.get(id);
      if (found && types.includes(found.type) && names.every((name) => isEnabledOn(found, name))) {
        return found;
      }
      return refuseArguments(`both hosts need a storage "${id}" of the type ${types.join(" or ")}`);
    };
    const reference = find(values.reference, Object.values(PLAIN_TYPES));
    const candidate = find(values.storage, [STORAGE_TYPE]);
    const cluster = new Cluster([first, second], { reference, candidate }, firstId);
    cluster.isSecondOff = isSecondOff;
    return cluster;
  }

  /** Lists the hosts that have power. */
  get hosts(): readonly Host[] {
    return this.isSecondOff ? [this.first] : [this.first, this.second];
  }

  get range(): string {
    return `${this.firstId} to ${this.firstId + VMID_COUNT - 1}`;
  }

  host(name: string): Host {
    return name === this.second.name ? this.second : this.first;
  }

  isOn(name: string): boolean {
    return this.hosts.some((host) => host.name === name);
  }

  isInRange(vmid: number): boolean {
    return vmid >= this.firstId && vmid < this.firstId + VMID_COUNT;
  }

  /** Returns the VMID of one twin in the pair with this number. */
  vmid(pair: number, side: Side): number {
    return this.firstId + 2 * pair + (side === "candidate" ? 1 : 0);
  }

  async disconnect(): Promise<void> {
    await Promise.all([this.first.disconnect(), this.second.disconnect()]);
  }
}
