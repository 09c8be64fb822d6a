/**
 * Measures how long a service is down when its node dies, with each proof of death: a pair with a
 * shared disk, or with a witness server and a fence device (the real `fence_ipmilan`, and a simulated
 * board), or with a witness server alone.
 *
 * @module
 */
import { IpmiBoard } from "../../tests/host/ipmi_board.ts";
import { ServerWorld } from "../../tests/host/witness/server_world.ts";
import { LocalCluster, type LocalNode, pause } from "../../tests/support/local_cluster.ts";
import {
  measureParts,
  type Outage,
  type Part,
  phasesIn,
  printOutages,
  titleOf,
} from "./outages.ts";

const LIMIT_MS = 120_000;
/**
 * A shell script that simulates the host behind a management board: the host has power until the
 * board cuts it, even if all its processes are dead.
 */
const BOARD = `case "$*" in
*"get power") if [ -e on ]; then echo power:1; else echo power:0; fi ;;
*"set power 0") rm -f on ;;
*"set power 1") touch on ;;
esac
`;
const LOOK_MS = 5;
/**
 * How long the pair must have been healthy before a node is killed. Until a node has read on the
 * witness that the other node no longer relies on the witness vote, a takeover takes longer. And
 * for ten seconds after a node has switched the other one on, it does not use the fence device.
 */
const CALM_MS = 12_000;

/**
 * Returns the command of the service: it writes the time to a file fifty times a second, without
 * starting a process each time.
 */
function serviceOf(file: string): string {
  const loop = `while :; do echo $EPOCHREALTIME > ${file}; read -t 0.02 -u 9; done`;
  return `bash -c 'exec 9<> <(:); ${loop}'`;
}

/** Returns when the service last wrote, in milliseconds since 1970; 0 if it never did. */
function writtenAt(file: string): number {
  try {
    return 1000 * Number(Deno.readTextFileSync(file).replace(",", "."));
  } catch {
    return 0;
  }
}

/**
 * Waits until both nodes are online and armed, the witness has its vote, the service runs on
 * `victim`, and the other node has seen that its fence device works. The victim is always the same
 * node, because a node that has just started checks its fence devices only after some minutes.
 */
async function whole({ nodes }: LocalCluster, victim: LocalNode, fenced: boolean): Promise<void> {
  for (const node of nodes) {
    await node.until(
      "the pair is whole",
      (status) =>
        status.armed && status.config.writable && status.resources[0]?.state === "started" &&
        status.nodes.every(({ state, role }) => state === "online" && role === "voter"),
      LIMIT_MS,
    );
    while ((await node.witness()).votes !== true) await pause(LOOK_MS);
    for (let ready = !fenced || node === victim; !ready; await pause(LOOK_MS)) {
      const shown = JSON.parse(await node.run("node", "fence-device", "show", "--json"));
      ready = shown.devices[0].state === "on";
    }
  }
  const isThere = (await victim.status())?.resources[0]?.node === victim.name;
  if (!isThere) await victim.run("ha", "relocate", "exec:web", victim.name, "--wait", "60");
}

/** Kills the node that runs the service, and starts it again after the takeover. */
async function death(
  { victim, other, file }: {
    readonly victim: LocalNode;
    readonly other: LocalNode;
    readonly file: string;
  },
): Promise<Outage> {
  // The file is empty for a moment during each write, and stays so if its writer is killed then.
  let before = 0;
  while (before === 0) before = writtenAt(file);
  await victim.powerCut();
  const last = Math.max(before, writtenAt(file));
  while (writtenAt(file) <= last) await pause(LOOK_MS);
  const ms = writtenAt(file) - last;
  const phases = await phasesOf(other);
  await victim.start();
  return { ms, phases };
}

/**
 * Returns the phases of the last takeover from the manager's log. The manager logs them once the
 * service is reported as running.
 */
async function phasesOf(node: LocalNode): Promise<string> {
  for (;;) {
    const phases = phasesIn(await node.run("events"));
    if (phases !== null) return phases;
    await pause(LOOK_MS);
  }
}

async function measure(part: Part): Promise<void> {
  const { profile, proof, deaths } = part;
  const [disk, fenced] = [proof === "disk", proof === "device"];
  const witness = new ServerWorld();
  const names = ["nodeA", "nodeB"];
  const cluster = new LocalCluster({ names, disk, watchdog: "process", direct: true });
  const boards: IpmiBoard[] = [];
  try {
    await cluster.form(profile);
    const [other, victim] = [cluster.node(0), cluster.node(1)];
    if (!disk) await other.run("storage", "witness", "set", witness.ticket());
    if (fenced) {
      const board = new IpmiBoard(BOARD);
      boards.push(board);
      await board.host("set", "power", "1");
      const add = ["node", "fence-device", "add", victim.name, "--agent", "fence_ipmilan"];
      // By default, the agent waits two seconds after each command.
      await other.run(...add, ...board.parameters, "power_wait=0");
    }
    const file = `${cluster.folder}/written`;
    const recovery = disk ? ["--recover-on", "storage"] : [];
    await other.run("ha", "add", "exec:web", "--command", serviceOf(file), ...recovery);
    const found: Outage[] = [];
    for (let count = 0; count < deaths; count++) {
      await whole(cluster, victim, fenced);
      // A host whose processes are dead still has power, until its board cuts it.
      for (const board of boards) await board.host("set", "power", "1");
      await pause(CALM_MS + Math.random() * 1000);
      found.push(await death({ victim, other, file }));
    }
    printOutages(`${titleOf(part)}, ${deaths} deaths`, found);
  } finally {
    for (const board of boards) await board.close();
    await cluster.close();
    await witness.close();
  }
}

/**
 * Measures takeovers with all profiles and proofs. `words` may select profiles and proofs by name, and
 * give the number of node failures.
 */
export async function benchTakeover(words: readonly string[]): Promise<void> {
  await measureParts(words, measure);
}
