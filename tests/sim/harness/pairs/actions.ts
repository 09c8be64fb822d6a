/**
 * Carries out the events of a run about a pair, and tells the oracle of each before it happens. An
 * event that is impossible at its moment does nothing, so that any order can be played.
 *
 * @module
 */
import type { Millis } from "../../../../mod/base/time.ts";
import { LEAVE_MS } from "../../../../mod/storage/mod.ts";
import { restartDaemon } from "../../../../mod/sim/restart.ts";
import { PairImages } from "./images.ts";
import type { PairOracle } from "./oracle.ts";
import { Overrulings } from "./overrulings.ts";
import { HOST_ACTIONS, type HostAction, OVERRULINGS, type PairEvent } from "./plan.ts";
import { type PairStage, resourcesOf, SERVICE_IDS } from "./stage.ts";
import { type HostRole, peerOf, ROLES } from "./topology.ts";

const STALL_MS = [1000, 25_000] as const;
/** After this time, an init system gives up waiting for the daemon. */
const SHUTDOWN_MS: Millis = 90_000;

export class PairActions {
  readonly overrulings: Overrulings;
  readonly #stage: PairStage;
  readonly #oracle: PairOracle;
  readonly #images: PairImages;

  constructor(stage: PairStage, oracle: PairOracle) {
    this.#stage = stage;
    this.#oracle = oracle;
    this.#images = new PairImages(stage);
    this.overrulings = new Overrulings(stage, oracle);
  }

  /** Carries out anything but the loss or the return of a part; returns true if that had an effect. */
  carryOut(event: PairEvent): boolean {
    const overruling = OVERRULINGS.find((each) => each === event);
    if (overruling !== undefined) return this.overrulings.carryOut(overruling);
    for (const role of ROLES) {
      const action = HOST_ACTIONS.find((each) => event === `${each}-${role}`);
      if (action !== undefined) return this.#strikeHost(action, role);
    }

    switch (event) {
      case "fail":
        return this.#crashServices();
      case "move":
        return this.#moveServices();
      case "upgrade":
        return this.#upgradeHost();
      case "snapshot":
        this.#images.take();
        return true;
      case "restore":
        return this.#images.restoreHost();
      case "rollback":
        if (!this.#images.restoreWitness()) return false;
        this.#oracle.waive();
        return true;
      default:
        return false;
    }
  }

  #strikeHost(action: HostAction, role: HostRole): boolean {
    const node = this.#stage.node(role);
    if (node.runtime === null || node.host.paused) return false;

    this.#oracle.onDaemonGap();
    if (action === "crash") node.host.crashDaemon();
    else if (action === "restart") this.#restart(role);
    else if (action === "shutdown") this.#shutDown(role);
    else this.#stall(action, role);
    return true;
  }

  #stall(action: "stall" | "hang", role: HostRole): void {
    const { cluster: { world }, checks } = this.#stage;
    const { host } = this.#stage.node(role);
    const ms = world.prng(`stall ${world.now}`).between(...STALL_MS);
    this.#oracle.onStall(role);
    if (action === "stall") return host.pauseDaemon(ms);

    // A database is taken over before the watchdog fires. Its old server must confirm nothing.
    checks.writers.add(SERVICE_IDS.database);
    host.hang(ms);
  }

  /** The same version starts again, so a sole owner keeps its data, as in `daemon/lifecycle/leave.ts`. */
  #restart(role: HostRole): void {
    if (!this.#stage.node(role).runtime?.node.ha.isSoleOwner) this.#releaseData(role);
    restartDaemon(this.#stage.cluster, this.#stage.node(role));
  }

  /** Takes the first step of a daemon's orderly exit. */
  #releaseData(role: HostRole): void {
    const stage = this.#stage;
    const node = stage.node(role);
    const stores = [stage.copies, stage.instances].flatMap((each) => each.find(node)?.store ?? []);
    for (const store of stores) store.leave();
    stage.pass(LEAVE_MS, () => stores.every(({ isSettled }) => isSettled));
  }

  #shutDown(role: HostRole): void {
    const stage = this.#stage;
    const node = stage.node(role);
    let isDrained = false;
    this.#oracle.onStopOrdered(role);
    this.#releaseData(role);
    stage.instances.find(node)?.leave(() => {
      node.runtime?.onDrained(() => isDrained = true);
      node.runtime?.request({ request: "ha.shutdown", tag: "host", how: "poweroff" });
    });
    stage.pass(SHUTDOWN_MS, () => isDrained);

    stage.copies.find(node)?.seal();
    stage.connect(stage.topology.toggle(role));
  }

  #crashServices(): boolean {
    const { kinds, cluster: { site } } = this.#stage;
    const serving = kinds.filter((kind) => this.#oracle.isServing(kind));
    for (const kind of serving) {
      this.#oracle.onServiceFails(kind);
      site.plant.crashProcess(SERVICE_IDS[kind]);
    }
    return serving.length > 0;
  }

  #moveServices(): boolean {
    const stage = this.#stage;
    if (!stage.topology.isTogether || !ROLES.every((role) => stage.hasQuorum(role))) return false;

    const lines = stage.kinds.map((kind) => {
      const target = stage.node(peerOf(stage.hostOf(kind) ?? "active"));
      return `relocate ${resourcesOf(kind)[0]} ${target.name}`;
    });
    this.#oracle.onMoveOrdered();
    stage.admin.order(lines.join("\n"));
    return true;
  }

  #upgradeHost(): boolean {
    const stage = this.#stage;
    const node = stage.plan.released.map((role) => stage.node(role)).find(({ build }) =>
      build !== null
    );
    if (node === undefined || (node.host.alive && node.runtime === null)) return false;

    const { lives } = node.host;
    node.build = null;
    restartDaemon(stage.cluster, node);
    stage.pass(SHUTDOWN_MS, () => !node.host.alive || node.host.lives > lives);
    return true;
  }
}
