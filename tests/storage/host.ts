/** The nodes that use the shared disks of `world.ts`. @module */
import assert from "node:assert/strict";
import type { ClusterSpec } from "../../mod/base/cluster/cluster.ts";
import type { PastTest } from "../../mod/base/cluster/disk_test.ts";
import { bootId, clusterId, type NodeId, nodeId } from "../../mod/base/id.ts";
import { instant } from "../../mod/base/time.ts";
import { timingOf } from "../../mod/base/timing.ts";
import type { LunState } from "../../mod/host/linux/disk/fake_lun_state.ts";
import { StorageCore } from "../../mod/storage/core.ts";
import type { DiskResult } from "../../mod/storage/events.ts";
import type { Request, StorageFact } from "../../mod/streams.ts";

export const CLUSTER = clusterId("c0ffee00112233445566778899aabbcc");
export const UUID = "00112233445566778899aabbccddeeff";
export const TIMING = timingOf("fast");

/** A pair of voters with a witness disk. */
export function pairSpec(): ClusterSpec {
  const member = (id: number, name: string) => ({
    id: nodeId(id),
    name,
    role: "voter" as const,
    votes: 1,
    links: [`127.0.0.${id}:5405`],
    peer: `127.0.0.${id}:5406`,
  });
  return {
    id: CLUSTER,
    name: "pair",
    profile: "fast",
    members: [member(1, "nodeA"), member(2, "nodeB")],
    witness: { disk: UUID },
  };
}

/** The same cluster with a third voter, so that the witness has no vote. */
export function trioSpec(): ClusterSpec {
  const pair = pairSpec();
  const [first] = pair.members;
  assert.ok(first !== undefined);
  const third = { ...first, id: nodeId(3), name: "nodeC", links: ["c:1"], peer: "c:2" };
  return { ...pair, members: [...pair.members, third] };
}

interface Incarnation {
  readonly boot: string;
  readonly seed: number;
  readonly disks: readonly SharedDisk[];
  readonly tests: readonly PastTest[];
  /** Whether the witness is remote, and not a shared disk. */
  readonly remote: boolean;
}

/** One shared disk. */
export interface SharedDisk {
  readonly uuid: string;
  readonly data: Uint8Array;
  state: LunState;
}

/** Uuids of a world's disks in ascending order; the cluster configuration names the first. */
export const UUIDS = [UUID, "1".repeat(32), "2".repeat(32)];

/** A host with one core; each open disk has its own nexus. */
export class Host {
  readonly id: NodeId;
  readonly core: StorageCore;
  readonly facts: StorageFact[] = [];
  readonly said: string[] = [];
  readonly asked: Request[] = [];
  /** Codes of all reasons reported so far. */
  readonly codes = new Set<string>();
  readonly nexuses: string[];
  /** While set, it cannot reach any disk. */
  cut = false;
  /** True if this host finds an older copy of the witness. */
  findsOldCopy = false;
  /** Factor by which its calls take longer. */
  slowness = 1;
  /** Disks that it cannot reach. */
  readonly cutDisks = new Set<number>();
  dead = false;
  /**
   * Set to make the next write of the register hang in the host's kernel, which sends it when the
   * test calls `late`.
   */
  hangsRegister = false;
  late: (() => DiskResult) | null = null;
  /** Set if the target carries out its preemptions, but does not answer them. */
  hangsPreempt = false;

  constructor(id: number, now: number, incarnation: Incarnation) {
    this.id = nodeId(id);
    const disks = incarnation.disks.map((_, at) => `/lun${at === 0 ? "" : at}`);
    const places = incarnation.remote ? { disks: [], home: disks[0] ?? null } : { disks };
    const options = { self: this.id, boot: bootId(incarnation.boot), spec: pairSpec(), ...places };
    this.nexuses = disks.map(() => "");
    const { seed, tests } = incarnation;
    this.core = new StorageCore({ ...options, seed, tests }, instant(now));
  }

  /** Facts of one kind, in order. */
  told<F extends StorageFact["fact"]>(fact: F): Extract<StorageFact, { fact: F }>[] {
    return this.facts.filter((each): each is Extract<StorageFact, { fact: F }> =>
      each.fact === fact
    );
  }

  get nexus(): string {
    return this.nexuses[0] ?? "";
  }

  get held(): boolean {
    return this.core.view().witnessHeld;
  }
}
