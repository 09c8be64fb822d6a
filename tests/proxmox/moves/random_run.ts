/**
 * One random run: moves of all sorts among power cuts, cut cables and dying daemons, while
 * Proxmox VE starts guests by itself. In the end every guest must run again.
 * `deno run -A random_run.ts FIRST COUNT` plays many seeds.
 *
 * @module
 */
import { resourceId } from "../../../mod/base/id.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { restartDaemon } from "../../../mod/sim/restart.ts";
import { CT, PveCluster, VM } from "./pve_cluster.ts";
import { rollBack } from "./pve_rollback.ts";

const IDS = [VM, CT, resourceId("vm:102"), resourceId("vm:103")];
const ROUNDS = 12;
/** Longer than the pause before a guest in `error` is tried again. */
const SETTLE_MS = 900_000;

/** Plays one seed, and throws if a rule is broken. Returns the cluster. */
export function playRandomRun(seed: number): PveCluster {
  const prng = new Prng(seed);
  const pve = new PveCluster(seed, IDS, prng.chance(0.5) ? 2 : 3);
  pve.hasOwnSshNetwork = prng.chance(0.5);
  pve.isDeaf = prng.chance(0.5);
  const endRollbacks = keepRollingBack(pve, prng);
  for (let round = 0; round < ROUNDS; round++) {
    pve.stepMs = pick(prng, [[20, 200], [20, 600], [20, 3000]] as const);
    order(pve, prng);
    if (prng.chance(0.5)) {
      pve.want(pick(prng, IDS), { state: pick(prng, ["started", "stopped"]) });
    }
    pve.wait(pick(prng, [100, 400, 1500, 4000]) * prng.fraction());
    if (prng.chance(0.8)) inject(pve, prng);
    pve.wait(8000 * prng.fraction());
  }
  endRollbacks();
  pve.wait(12_000);
  pve.note("> all is repaired");
  pve.stepMs = [20, 200];
  for (const host of pve.hosts) pve.admin.order(`maintenance ${host.name} off`);
  for (const id of IDS) pve.want(id, { state: "started" });
  pve.wait(2000);
  pve.until("every guest is back", () => IDS.every((id) => pve.isSettled(id)), SETTLE_MS);
  return pve;
}

function pick<T>(prng: Prng, items: readonly T[]): T {
  return prng.pick(items) as T;
}

/** Tries rollbacks at any time, mostly of guests that are down. Returns what ends that. */
function keepRollingBack(pve: PveCluster, prng: Prng): () => void {
  const pauseMs = pick(prng, [50, 500, 5000]);
  let isOver = false;
  const attempt = () => {
    if (isOver) return;
    const [id, host] = [pick(prng, IDS), pick(prng, pve.hosts)];
    const startMs = pick(prng, [10, 1000, 10_000]) * prng.fraction();
    if (!host.guests.has(id) || prng.chance(0.02)) rollBack(pve, { id, host, startMs });
    pve.world.after(pauseMs * prng.fraction(), attempt);
  };
  attempt();
  return () => isOver = true;
}

function order(pve: PveCluster, prng: Prng): void {
  const id = pick(prng, IDS);
  const other = pick(prng, pve.hosts.filter((each) => each !== pve.owner(id))).name;
  const host = pick(prng, pve.hosts).name;
  const line = pick(prng, [
    ...[`migrate ${id} ${other}`, `migrate ${id} ${other}`, `migrate ${id} ${other}`],
    ...[`migrate ${id} ${other} cold`, `maintenance ${host} on`, `maintenance ${host} off`],
  ]);
  pve.note(`> ${line}`);
  pve.admin.order(line);
}

/** Injects a fault, which ends by itself within 12 s. */
function inject(pve: PveCluster, prng: Prng): void {
  const host = pick(prng, pve.hosts);
  const id = pick(prng, IDS);
  const { node } = host;
  const ms = 12_000 * prng.fraction();
  const meanwhile = (set: (isOn: boolean) => void) => {
    set(true);
    pve.world.after(ms, () => set(false));
  };
  const faults = {
    power: () => node.host.powerCut(ms),
    cable: () => meanwhile((isCut) => pve.setCable(host, isCut)),
    crash: () => node.host.crashDaemon(),
    restart: () => restartDaemon(pve.cluster, node),
    pause: () => node.host.pauseDaemon(ms / 2),
    hang: () => node.host.hang(ms),
    shutdown: () => pve.stopDaemon(host, ms),
    disarm: () => meanwhile((isOn) => pve.admin.order(isOn ? "disarm" : "arm")),
    flap: () => {
      meanwhile((isCut) => pve.setCable(host, isCut));
      pve.world.after(ms / 2, () => pve.setCable(host, false));
      pve.world.after(ms / 2 + ms / 8 * prng.fraction(), () => pve.setCable(host, true));
    },
    ssh: () => meanwhile((isBroken) => pve.isSshBroken = isBroken),
    stop: () => meanwhile((isOn) => pve.want(id, { state: isOn ? "stopped" : "started" })),
    ignore: () => meanwhile((isOn) => pve.want(id, { state: isOn ? "ignored" : "started" })),
    broken: () => {
      host.guests.delete(id);
      meanwhile((isOn) => isOn ? host.broken.add(id) : host.broken.delete(id));
    },
  };
  const names = Object.keys(faults) as (keyof typeof faults)[];
  const name = pick(prng, [...names, "power", "power", "cable", "cable"] as const);
  pve.note(`> ${name} ${host.name} ${id} ${Math.round(ms)} ms`);
  faults[name]();
}

if (import.meta.main) {
  const [first = 1, count = 1] = Deno.args.map(Number);
  let [tasks, starts] = [0, 0];
  for (let seed = first; seed < first + count; seed++) {
    try {
      const pve = playRandomRun(seed);
      tasks += pve.tasks.length;
      starts += pve.ownStarts;
    } catch (error) {
      const text = String(error);
      console.log(`seed ${seed}: ${count === 1 ? text : text.split("\n")[0]}`);
      Deno.exitCode = 1;
    }
  }
  console.log(`${count} seeds, ${tasks} migration tasks, ${starts} starts without pentad`);
}
