/** Plays a run about a health check, and checks what pentad promises about such checks. @module */
import { resourceId } from "../../../../mod/base/id.ts";
import { withReason } from "../../../../mod/base/reason.ts";
import { NOTHING_DEFINED } from "../../../../mod/base/text/nothing_defined.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { CHECKS_FILE } from "../../../../mod/ha/mod.ts";
import type { Saying } from "../../../../mod/streams.ts";
import { Admin } from "../../../../mod/sim/admin.ts";
import { RULES_FILE } from "../../../../mod/ha/rules/rules.ts";
import { Checks, type Violation } from "../../../../mod/sim/checks.ts";
import { SimCluster, type SimNode } from "../../../../mod/sim/cluster.ts";
import { restartDaemon } from "../../../../mod/sim/restart.ts";
import { type Blow, BLOWS_MS, type Episode, type HealthPlan, type Rhythm } from "./plan.ts";

export interface HealthResult {
  readonly violations: readonly Violation[];
  readonly trace: number;
  readonly simulatedMs: Millis;
  /** Number of moves that the check or a priority has caused. */
  readonly moves: number;
}

const IDS = [resourceId("ip:10.9.0.1"), resourceId("exec:web")];
const [CHECK, INTERFACE] = ["uplink", "eth1"];
const MOVES: readonly string[] = ["ha.evicted", "ha.outweighed", "ha.failback"];
/** Long enough for every node to notice a change, to confirm it, and for a move. */
const CALM_MS: Millis = 5000;
/** A flapping check has failed too often by then, and is watched for this long afterwards. */
const [DAMPED_MS, WATCHED_MS] = [27_000, 8000];
/** Covers reboots, and the minute after which a flapping check's failure counts as an outage. */
const SETTLE_MS: Millis = 120_000;
/** For this long, no priority attracts a resource to a node that has kept losing its lease. */
const UNSTEADY_MS: Millis = 600_000;
const LOOK_MS: Millis = 100;

export function playHealth(plan: HealthPlan, hear?: (line: string) => void): HealthResult {
  return new HealthRun(plan, hear).play();
}

class HealthRun {
  readonly #plan: HealthPlan;
  readonly #hear: ((line: string) => void) | undefined;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  /** The promise that a move would break now; null while moves are allowed. */
  #stillness: string | null = null;
  #moves = 0;

  constructor(plan: HealthPlan, hear: ((line: string) => void) | undefined) {
    this.#plan = plan;
    this.#hear = hear;
    this.#cluster = new SimCluster(plan.seed, {
      shape: plan.shape,
      options: { processStartFails: 0, processStopHangs: 0, rebootMs: [3000, 8000] },
      events: {
        onFact: (node, fact) => this.#checks.onFact(node, fact),
        onSaying: (node, saying) => this.#onSaying(node, saying),
        onLife: ({ name }, what) => this.#tell(`${name} host ${what}`),
      },
    });
    this.#checks = new Checks(this.#cluster);
  }

  play(): HealthResult {
    const { world, nodes } = this.#cluster;
    for (const node of nodes) this.#set(node, "passes");
    this.#cluster.bootAll();
    this.#define();
    for (const episode of this.#plan.episodes) {
      this.#await("the resources run together", SETTLE_MS, () => this.#holder() !== null);
      this.#wait(CALM_MS);
      this.#tell(`> ${JSON.stringify(episode)}`);
      this.#play(episode);
      this.#stillness = null;
    }
    for (const blow of this.#plan.blows) world.after(blow.at, () => this.#strike(blow));
    this.#wait(BLOWS_MS + 1);
    const survivor = this.#cluster.node(this.#plan.survivor);
    for (const node of nodes) this.#set(node, node === survivor ? "passes" : "fails");
    const limitMs = SETTLE_MS + (this.#plan.check.weight === null ? 0 : UNSTEADY_MS);
    this.#await("it settles on a node that passes", limitMs, () => this.#holder() === survivor);
    const { violations } = this.#checks;
    return { violations, trace: world.trace, simulatedMs: world.now, moves: this.#moves };
  }

  #define(): void {
    const { check: { kind, intervalMs, rise, fall, weight }, hasPriorities } = this.#plan;
    const admin = new Admin(this.#cluster);
    const order = this.#cluster.nodes.map(({ name }, at) => `${name}:${10 - at}`);
    admin.write(
      RULES_FILE,
      `resource-affinity: group-front\n\tresources ${IDS}\n\taffinity positive\n\n` +
        `ordering: group-front-order\n\tresources ${IDS}\n\tstrict 1\n` +
        (hasPriorities ? `\nnode-affinity: home\n\tresources ${IDS}\n\tnodes ${order}\n` : ""),
    );
    const lines = [
      kind === "link" ? `interface ${INTERFACE}` : "command probe",
      "groups front",
      `interval ${intervalMs / 1000}`,
      `timeout ${intervalMs / 1000}`,
      `rise ${rise}`,
      `fall ${fall}`,
      ...weight === null ? [] : [`weight ${weight}`],
    ];
    const section = `${kind}: ${CHECK}\n${lines.map((line) => `\t${line}\n`).join("")}`;
    admin.write(CHECKS_FILE, kind === "carrier" ? NOTHING_DEFINED : section);
    const isWritten = ({ runtime }: SimNode) =>
      [RULES_FILE, CHECKS_FILE].every((path) => runtime?.node.config.stat(path));
    this.#await("the files are written", SETTLE_MS, () => this.#cluster.nodes.every(isWritten));
    for (const id of IDS) admin.set(id, {});
    admin.apply();
  }

  #play(episode: Episode): void {
    const { world, nodes } = this.#cluster;
    switch (episode.kind) {
      case "outage":
        this.#stillness = "nothing moves when all nodes fail";
        for (const [at, node] of nodes.entries()) {
          world.after(episode.downMs[at] ?? 0, () => this.#set(node, "fails"));
          world.after(CALM_MS + (episode.upMs[at] ?? 0), () => this.#set(node, "passes"));
        }
        return this.#wait(2 * CALM_MS);
      case "restart":
        this.#stillness = "a restart of a daemon moves nothing";
        restartDaemon(this.#cluster, this.#cluster.node(episode.node));
        return this.#wait(CALM_MS);
      case "failure":
        return this.#failHolder();
      case "flapping": {
        const until = world.now + DAMPED_MS + WATCHED_MS;
        for (const [at, rhythm] of episode.rhythms.entries()) {
          if (rhythm !== null) this.#flap(this.#cluster.node(at), rhythm, until);
        }
        this.#wait(DAMPED_MS);
        this.#stillness = "flapping does not move resources without end";
        return this.#wait(WATCHED_MS);
      }
    }
  }

  #failHolder(): void {
    const failing = this.#holder();
    if (failing === null) return;
    const { fall, intervalMs } = this.#plan.check;
    const hasLeft = () => this.#holder() !== null && this.#holder() !== failing;
    this.#set(failing, "hangs");
    this.#await("resources leave a failing node", (fall + 1) * intervalMs + CALM_MS, hasLeft);
    this.#set(failing, "passes");
  }

  #flap(node: SimNode, rhythm: Rhythm, until: Millis): void {
    const { world } = this.#cluster;
    if (world.now >= until) return;
    this.#set(node, "fails");
    world.after(rhythm.downMs, () => world.now < until && this.#set(node, "passes"));
    world.after(rhythm.downMs + rhythm.upMs, () => this.#flap(node, rhythm, until));
  }

  #strike({ node: at, what }: Blow): void {
    const node = this.#cluster.node(at);
    if (what === "crash") node.host.crashDaemon();
    else if (what === "power") node.host.powerCut();
    else if (what === "pause") node.host.pauseDaemon(1500);
    else this.#set(node, what);
  }

  #set({ host, name }: SimNode, mode: "passes" | "fails" | "hangs" | "missing"): void {
    const { kind, isSlow } = this.#plan.check;
    this.#tell(`> ${name} ${mode}`);
    if (kind === "command") host.probes.set(CHECK, mode === "passes" && isSlow ? "slow" : mode);
    else host.links.set(kind === "link" ? INTERFACE : "eth0", mode === "passes" ? "up" : "down");
  }

  /** The node on which all resources run; null if there is none. */
  #holder(): SimNode | null {
    const running = this.#cluster.site.plant.running();
    const [first, ...others] = IDS.map((id) => [...running.get(id) ?? []][0]);
    const isTogether = first !== undefined && others.every((host) => host === first);
    return isTogether ? this.#cluster.node(first) : null;
  }

  #onSaying({ name }: SimNode, { stream, text, routine, because }: Saying): void {
    if (stream !== "ha" || routine || text.startsWith("ha_state:")) return;
    this.#tell(`${name} ${withReason(text, because)}`);
    // A lost lease, as after a slow restart, is a reason of its own for a move, and then a move back.
    if (text.startsWith("takeover:") || text === "lease expired") this.#stillness = null;
    if (because === null || !MOVES.includes(because.code) || !text.includes(": relocate")) return;
    this.#moves++;
    if (this.#stillness !== null) this.#checks.fail(this.#stillness, withReason(text, because));
  }

  #await(promise: string, limitMs: Millis, isKept: () => boolean): void {
    const { world } = this.#cluster;
    const end = world.now + limitMs;
    while (!isKept() && world.now < end) this.#wait(LOOK_MS);
    if (!isKept()) this.#checks.fail(promise, `not within ${limitMs} ms`);
  }

  #wait(ms: Millis): void {
    const { world } = this.#cluster;
    world.runUntil(world.now + ms);
  }

  #tell(line: string): void {
    this.#hear?.(`${(this.#cluster.world.now / 1000).toFixed(3).padStart(8)} ${line}`);
  }
}
