/**
 * Sizes: how much memory and how many processor cores a node has and a resource needs.
 *
 * The size of a resource is what its definition says (`memory`, `cores`); failing that, a virtual
 * machine's size comes from `qemu-server/VMID.conf`, and any other resource's size from its node's
 * measurements.
 *
 * @module
 */
import type { NodeId, ResourceId } from "../../base/id.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import type { HostSizes } from "../../host/ports.ts";
import { readMemory, readNumber } from "../agents/vm/config_values.ts";
import type { Definitions } from "../files/resources.ts";
import { type MachineFile, type Machines } from "../files/vm_definitions.ts";

/** The memory and processor cores that a resource needs; zero means unknown. */
export interface Size {
  /** Memory in bytes. */
  readonly memory: number;
  readonly cores: number;
}

/** A node's capacity. */
export interface NodeSize extends Size {
  /** Memory in use by everything that pentad does not run, in bytes. */
  readonly othersMemory: number;
}

/**
 * The memory and cores that nodes have and resources need, as used for placement. The values stay
 * fixed while the manager computes a plan.
 */
export interface Sizes {
  /** Returns a node's capacity; null if the node has not reported it. */
  node(node: NodeId): NodeSize | null;
  resource(id: ResourceId): Size;
}

export const NO_SIZE: Size = { memory: 0, cores: 0 };

const MACHINE_SIZES = new WeakMap<MachineFile, Size>();

/** Returns the memory and cores configured in a virtual machine's definition. */
function machineSize(file: MachineFile): Size {
  const known = MACHINE_SIZES.get(file);
  if (known !== undefined) return known;
  // Sections in brackets hold pending changes and snapshots.
  const [current = ""] = (decodeText(file.data) ?? "").split(/^\[/m);
  const valueOf = (key: string) => new RegExp(`^${key}: *(.*)$`, "m").exec(current)?.[1]?.trim();
  const count = (key: string) => {
    const read = readNumber(valueOf(key) ?? "1", { least: 1, most: 1024 });
    return "value" in read ? read.value : 1;
  };
  const memory = readMemory(valueOf("memory") ?? "512");
  const size = {
    memory: "value" in memory ? memory.value * 1024 ** 2 : 0,
    cores: count("cores") * count("sockets"),
  };
  MACHINE_SIZES.set(file, size);
  return size;
}

/** The inputs for computing how much memory and CPU nodes have and resources need. */
export interface SizeSources {
  readonly definitions: Definitions;
  readonly machines: Machines;
  /** Returns the capacity and usage that a node has measured; null if it has not reported them. */
  readonly host: (node: NodeId) => HostSizes | null;
  /** Returns what a resource used when it was last measured, on any node. */
  readonly measured: (id: ResourceId) => Size | undefined;
  /** Returns the resources that run on a node. */
  readonly running: (node: NodeId) => readonly ResourceId[];
}

/**
 * Returns the sizes (memory and cores) of nodes and resources for one of the manager's plans. Each
 * size is cached on first use, so that a measurement that arrives during planning cannot make the
 * totals inconsistent.
 */
export function sizesOf(sources: SizeSources): Sizes {
  const nodes = new Map<NodeId, NodeSize | null>();
  const resources = new Map<ResourceId, Size>();
  const resource = (id: ResourceId): Size => {
    const known = resources.get(id);
    if (known !== undefined) return known;
    const size = resourceSize(sources, id);
    resources.set(id, size);
    return size;
  };
  return {
    resource,
    node(id) {
      const known = nodes.get(id);
      if (known !== undefined) return known;
      const size = nodeSize(sources, id, resource);
      nodes.set(id, size);
      return size;
    },
  };
}

function resourceSize({ definitions, machines, measured }: SizeSources, id: ResourceId): Size {
  const given = definitions.resources.get(id)?.size;
  const file = machines.of(id);
  const otherwise = file === null ? measured(id) ?? NO_SIZE : machineSize(file);
  return {
    memory: given?.memory ?? otherwise.memory,
    cores: given?.cores ?? otherwise.cores,
  };
}

function nodeSize(
  { host, running }: SizeSources,
  node: NodeId,
  resource: (id: ResourceId) => Size,
): NodeSize | null {
  const sizes = host(node);
  if (sizes === null) return null;
  const measured = new Map(sizes.resources.map(({ id, memory }) => [id, memory]));
  // Use the configured size of any resource that is not measured: systemd units and Proxmox VE
  // guests run outside pentad's control groups.
  const own = running(node).reduce(
    (sum, id) => sum + (measured.get(id) ?? resource(id).memory),
    0,
  );
  const { memory, cores, usedMemory } = sizes;
  return { memory, cores, othersMemory: Math.max(0, usedMemory - own) };
}
