/**
 * Images of the running hosts and of the witness. A restored host has its old configuration, seal and
 * copies, so nothing on it shows that the rights which they record have ended.
 *
 * @module
 */
import type { DrbdImage } from "../copies/drbd.ts";
import type { Server } from "../databases/servers.ts";
import type { WitnessCopy } from "../../../../mod/sim/disks/disk.ts";
import type { PairStage } from "./stage.ts";
import { type HostRole, peerOf, ROLES } from "./topology.ts";
import { FaultyStore } from "../store/faulty_store.ts";
import { storeOf } from "../store/mod.ts";

interface HostImage {
  readonly store: FaultyStore;
  readonly disk: DrbdImage | null;
  readonly database: Server["data"];
}

export class PairImages {
  readonly #stage: PairStage;
  readonly #hosts = new Map<HostRole, HostImage>();
  #witness: WitnessCopy | undefined;

  constructor(stage: PairStage) {
    this.#stage = stage;
  }

  take(): void {
    const stage = this.#stage;
    this.#witness = stage.witness?.copy();
    for (const role of ROLES) {
      const { drbd, server } = stage.copiesOn(role);
      const store = new FaultyStore(stage.cluster.world, `image of ${role}`);
      store.take(storeOf(stage.node(role).host));
      this.#hosts.set(role, {
        store,
        disk: drbd.isWhole ? drbd.image() : null,
        database: server.data,
      });
    }
  }

  /** Restores a host that is off, unless it may have the only copy of something. */
  restoreHost(): boolean {
    const stage = this.#stage;
    const role = ROLES.find((each) => !stage.topology.isUp(each));
    const image = role && this.#hosts.get(role);
    if (role === undefined || image === undefined) return false;

    const survivor = stage.node(peerOf(role)).name;
    const hasEverything = stage.hasQuorum(peerOf(role)) &&
      stage.copies.record()?.current.join() === survivor &&
      Object.keys(stage.instances.record()?.current ?? {}).join() === survivor;
    if (!hasEverything) return false;

    const { drbd, server } = stage.copiesOn(role);
    storeOf(stage.node(role).host).take(image.store);
    stage.disk.pair.exchange(drbd, image.disk);
    server.data = image.database;
    return true;
  }

  /** Rolls the witness back, provided that both hosts have seen something newer. */
  restoreWitness(): boolean {
    return this.#witness !== undefined &&
      this.#stage.witness?.restore(this.#witness, [0, 1]) === true;
  }
}
