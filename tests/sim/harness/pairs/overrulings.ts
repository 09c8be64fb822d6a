/**
 * An administrator who wants the services on the other host, whatever pentad thinks. The administrator lies
 * about nothing: a host is switched off before its death is confirmed. Until then no command may start
 * a service twice, and only `--accept-loss` may lose a write.
 *
 * @module
 */
import { requestId } from "../../../../mod/base/id.ts";
import { ProblemError } from "../../../../mod/base/problem/problem.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { DATABASE_OVERWRITE, DATABASE_USE } from "../../../../mod/operations/databases/use.ts";
import { DISK_USE } from "../../../../mod/operations/disks/use.ts";
import { Draft } from "../../../../mod/operations/draft.ts";
import type { AnyOperation } from "../../../../mod/operations/operation.ts";
import { withoutNodes } from "../../../../mod/operations/records.ts";
import { NodeRuntime } from "../../../../mod/runtime/mod.ts";
import { wholeFile } from "../../../../mod/sim/admin.ts";
import { DISK } from "../copies/replicated_disk.ts";
import { DATABASE } from "../databases/servers.ts";
import type { SimNode } from "../../../../mod/sim/cluster.ts";
import { restartDaemon } from "../../../../mod/sim/restart.ts";
import { statusOf } from "../status.ts";
import type { PairOracle } from "./oracle.ts";
import type { Overruling } from "./plan.ts";
import { type PairStage, SERVICE_IDS } from "./stage.ts";
import { type HostRole, peerOf, ROLES } from "./topology.ts";

const COMMAND_MS: Millis = 2000;
/** `force-single` first listens for the other host. */
const FORCE_MS: Millis = 15_000;

export class Overrulings {
  /** True once the other host can return only after further commands. */
  isFinal = false;
  readonly #stage: PairStage;
  readonly #oracle: PairOracle;
  /** The host on which the administrator works. */
  #heir: HostRole | null = null;
  #isLossAccepted = false;
  #isDeathConfirmed = false;
  /** The former writer that was ahead, and out of reach, when a restarted follower took over. */
  #disputed: HostRole | null = null;
  /** The daemons that have not yet read where the new witness is. */
  readonly #uninformed = new Set<NodeRuntime>();

  constructor(stage: PairStage, oracle: PairOracle) {
    this.#stage = stage;
    this.#oracle = oracle;
    stage.cluster.site.plant.onChange((id, index, runs) => {
      if (id === SERVICE_IDS.database && runs) this.#onPromotion(stage.roleAt(index));
    });
  }

  /** Returns false if the command is impossible or refused. */
  carryOut(command: Overruling): boolean {
    const stage = this.#stage;
    if (command === "replace-witness") return this.#replaceWitness();
    const lost = ROLES.find((role) => !stage.topology.isUp(role));
    const heir = this.#heir ??= peerOf(lost ?? stage.hostOf("disk") ?? "active");
    const { runtime } = stage.node(heir);
    if (runtime === null || !stage.topology.isApart) return false;

    if (!stage.hasQuorum(heir)) {
      return command === "force-single" && this.#forceSingle(heir, runtime);
    }
    if (command === "confirm-dead") return this.#confirmDeath(heir);
    return command === "accept-loss" && this.#acceptLoss(heir, runtime);
  }

  /** Tells each daemon of a new witness once it has the current configuration. */
  announceWitness(): void {
    for (const role of ROLES) {
      const { runtime } = this.#stage.node(role);
      if (!runtime || !this.#stage.hasQuorum(role) || !this.#uninformed.delete(runtime)) continue;
      runtime.setHome(null);
      runtime.setHome(this.#stage.cluster.home);
    }
  }

  /** Runs `database overwrite` on a former writer whose last transactions no host can judge. */
  overwriteDisputed(): void {
    const stage = this.#stage;
    if (this.#disputed === null || !stage.topology.isTogether) return;
    const member = stage.node(this.#disputed);
    const { name: node, runtime } = member;
    if (runtime === null || !stage.hasQuorum(this.#disputed)) return;

    const { server } = stage.copiesOn(this.#disputed);
    if (server.role === "follower" && server.hasFollowed) this.#disputed = null;
    else if (stage.instances.record()?.rejected.includes(node)) {
      // The operations of this tree cannot read the status of a released daemon.
      if (!(runtime instanceof NodeRuntime)) return this.#upgrade(member);
      const input = { name: DATABASE, node, accept_loss: true };
      if (this.#runOperation(runtime, DATABASE_OVERWRITE, input)) stage.count("overwrite");
    }
  }

  #upgrade(member: SimNode): void {
    if (member.build === null) return;
    member.build = null;
    restartDaemon(this.#stage.cluster, member);
  }

  #onPromotion(heir: HostRole): void {
    const stage = this.#stage;
    const { hasFollowed, position } = stage.copiesOn(heir).server;
    const { position: other, role } = stage.copiesOn(peerOf(heir)).server;
    const isBehind = other.epoch === position.epoch && other.index > position.index;
    // Unlike the real one, the last release's simulated daemon waits for no server to start.
    const isUnasked = !stage.topology.isTogether ||
      (stage.node(heir).build !== null && role === "down");
    if (isBehind && !hasFollowed && isUnasked) this.#disputed = peerOf(heir);
  }

  #replaceWitness(): boolean {
    const stage = this.#stage;
    const role = ROLES.find((each) => stage.hasQuorum(each));
    if (role === undefined || stage.witness === null) return false;

    this.#oracle.waive();
    const change = { change: "witness", disk: null } as const;
    stage.node(role).runtime?.request({ request: "config.change-spec", tag: "witness", change });
    stage.cluster.replaceHome();
    for (const { incarnation } of stage.cluster.nodes) {
      if (incarnation) this.#uninformed.add(incarnation);
    }
    this.announceWitness();
    return true;
  }

  #forceSingle(heir: HostRole, runtime: NodeRuntime): boolean {
    const stage = this.#stage;
    const node = stage.node(heir);
    const ask = {
      commit: true,
      id: requestId("f".repeat(16)),
      time: 0,
      author: "admin",
      reason: "",
    };
    this.#oracle.waive();
    this.#oracle.onStopOrdered(heir);
    stage.checks.allowLoss(node);
    runtime.request({ request: "config.force-single", tag: "forced", ask });
    stage.pass(FORCE_MS, () => stage.hasQuorum(heir));
    if (runtime.spec.members.length > 1) return false;

    this.isFinal = true;
    const { config } = runtime.node;
    const operations = withoutNodes(config, (name) => name !== node.name, 0).flatMap((
      { path, bytes },
    ) => wholeFile(config, path, bytes));
    stage.admin.propose(runtime, { expect: [], operations });
    // The command accepts the loss of changes to the configuration, such as that a copy is old.
    this.#isLossAccepted = true;
    return true;
  }

  #confirmDeath(heir: HostRole): boolean {
    const stage = this.#stage;
    const dead = peerOf(heir);
    if (stage.topology.isUp(dead)) stage.connect(stage.topology.toggle(dead));
    this.#isDeathConfirmed = true;
    this.#forgiveLoss(heir);
    stage.admin.order(`confirm-dead ${stage.node(dead).name}`);
    stage.pass(COMMAND_MS);
    return true;
  }

  #acceptLoss(heir: HostRole, runtime: NodeRuntime): boolean {
    const stage = this.#stage;
    const node = stage.node(heir).name;
    const commands = [
      { kind: "disk", operation: DISK_USE, name: DISK },
      { kind: "database", operation: DATABASE_USE, name: DATABASE },
    ] as const;

    let isAccepted = false;
    for (const { kind, operation, name } of commands) {
      if (stage.hostOf(kind) === heir) continue;
      if (!this.#runOperation(runtime, operation, { name, node, accept_loss: true })) continue;
      isAccepted = this.isFinal = this.#isLossAccepted = true;
      this.#oracle.waive();
      if (this.#isDeathConfirmed) this.#oracle.demand(kind);
      this.#forgiveLoss(heir);
      stage.pass(COMMAND_MS);
    }
    return isAccepted;
  }

  #forgiveLoss(heir: HostRole): void {
    const stage = this.#stage;
    if (!this.#isLossAccepted || stage.topology.isUp(peerOf(heir))) return;
    stage.disk.pair.exchange(stage.copiesOn(peerOf(heir)).drbd, null);
    stage.servers.acceptLoss();
  }

  /** Runs an operation of one step, as the API does; returns false if it is refused. */
  #runOperation(
    runtime: NodeRuntime,
    operation: AnyOperation,
    input: Record<string, unknown>,
  ): boolean {
    const stage = this.#stage;
    const { config } = runtime.node;
    const files = new Draft({
      entry: (path) => config.stat(path),
      read: (path) => config.read(path),
      list: () => [],
    });
    try {
      operation.begin(input, {
        files,
        status: statusOf(runtime),
        now: Math.round(stage.cluster.world.now),
        waitedMs: 0,
        isOverdue: false,
        isRepeat: false,
        isDryRun: false,
        note: (text) => stage.say(text),
        localDate: String,
      });
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      stage.say(`${operation.name} is refused: ${error.message}`);
      return false;
    }
    stage.admin.propose(runtime, files.transaction());
    return true;
  }
}
