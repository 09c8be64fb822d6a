/**
 * Two nodes with local disks, and `pentad witness serve` on a third machine, each with its own
 * kernel, and a service that runs on one of the two.
 *
 * PENTAD_LAB_ROUNDS: how often each failure happens; PENTAD_LAB_PROFILE: `fast` or `standard`.
 *
 * @module
 */
import { timingOf } from "../../mod/base/timing.ts";
import { Lab } from "../../scripts/lab/lab.ts";
import { until } from "../../scripts/lab/shell.ts";
import { BEGIN_SECONDS, formPair, isWhole, MEMORY, serveWitness, useWitness } from "./forming.ts";
import { LabNode } from "./lab_node.ts";
import { Beacons } from "./beacons.ts";
import { setUp } from "../support/set_up.ts";

export const ROUNDS = Number(Deno.env.get("PENTAD_LAB_ROUNDS") || 1);
/** With `fast`, heartbeats are 200 ms apart, and a loaded host may be late by more than that. */
export const PROFILE = Deno.env.get("PENTAD_LAB_PROFILE") === "fast" ? "fast" : "standard";
export const TIMING = timingOf(PROFILE);
const BEACON = new URL("./programs/beacon.sh", import.meta.url).pathname;
/** Maximum delay of a lab host when this machine is under load. */
export const LATE_SECONDS = 90;

/** Two nodes and the witness server. */
export class Trio {
  readonly lab: Lab;
  readonly nodes: readonly [LabNode, LabNode];
  readonly beacons: Beacons;

  private constructor(lab: Lab) {
    this.lab = lab;
    this.nodes = [new LabNode(lab, 1), new LabNode(lab, 2)];
    this.beacons = new Beacons(lab);
  }

  static async make(): Promise<Trio> {
    const lab = await Lab.make({ hosts: 3, memory: MEMORY });
    const trio = new Trio(lab);
    try {
      await Deno.copyFile(BEACON, `${lab.share}/beacon.sh`);
      await setUp(() => trio.#form());
      return trio;
    } catch (error) {
      await trio.close();
      throw error;
    }
  }

  async #form(): Promise<void> {
    const [a] = this.nodes;
    await serveWitness(this.lab);
    await formPair(this.nodes, { profile: PROFILE, local: true });
    await this.whole({ votes: false });
    await useWitness(this.lab, a);
    await this.whole();
    const command = "/lab/beacon.sh";
    await a.ask("POST", "/v1/ha/resources", { id: "exec:web", command });
    await this.serving();
  }

  /**
   * Repairs everything, and waits until the pair is complete; with `votes`, also for the witness's
   * vote.
   */
  async whole({ votes = true } = {}): Promise<void> {
    await this.lab.network.unblock();
    if (this.lab.host(3).pid() === null) {
      await this.lab.host(3).boot();
      await serveWitness(this.lab);
    }
    // Its watchdog may reset a host that is late, and nothing else would start it again.
    const bootAll = async () => {
      for (const node of this.nodes) if (node.host.pid() === null) await node.boot();
    };
    await bootAll();
    for (const node of this.nodes) {
      await node.until(
        "the pair is whole",
        isWhole,
        BEGIN_SECONDS + LATE_SECONDS,
        bootAll,
      );
      if (!votes) continue;
      await until("the witness counts", BEGIN_SECONDS + LATE_SECONDS, async () => {
        return (await node.ask("GET", "/v1/storage/witness")).votes === true;
      });
    }
  }

  /** The node that runs the service; with `from`, waits for a run that began after it. */
  async serving(from = 0): Promise<LabNode> {
    const { beacons } = this;
    await until("the service runs", LATE_SECONDS + TIMING.fenceWaitMs / 1000, () => {
      return beacons.now !== null && beacons.now.from > from;
    });
    const name = beacons.lives.at(-1)?.host;
    return this.nodes.find((node) => node.name === name) ?? this.nodes[0];
  }

  other(node: LabNode): LabNode {
    return this.nodes[node === this.nodes[0] ? 1 : 0];
  }

  async close(): Promise<void> {
    this.beacons.end();
    for (const node of this.nodes) node.hangUp();
    await this.lab.close();
  }
}

let made: Promise<Trio> | null = null;
// If the lab could not be built, each test has already reported that.
Deno.test.afterAll(async () => await (await made?.catch(() => null))?.close());

/** Returns a function that defines a test; all tests of a process share one {@link Trio}. */
export function trioTests(
  title: string,
  missing: string | null,
): (what: string, body: (trio: Trio) => Promise<void>) => void {
  if (missing !== null) console.log(`skipped  lab tests: ${missing}`);
  return (what, body) => {
    Deno.test({
      name: `${title}: ${what}`,
      ignore: missing !== null,
      ...{ sanitizeOps: false, sanitizeResources: false },
      fn: async () => {
        const trio = await (made ??= Trio.make());
        try {
          await trio.whole();
          await body(trio);
          trio.beacons.assertAlone();
        } catch (error) {
          console.log(error);
          for (const node of trio.nodes) console.log(await node.events());
          throw error;
        }
      },
    });
  };
}

/** The log lines of the takeovers that a node has performed. */
export async function takeoversOf(node: LabNode): Promise<readonly string[]> {
  return (await node.events()).match(/^.*proof=\S+ detect=.*start=\S+/gm) ?? [];
}

/**
 * The proof and the phases of a takeover that is not among the `earlier` ones. The node logs them
 * only when the service already runs.
 */
export async function phasesOf(node: LabNode, earlier: readonly string[]): Promise<string> {
  let line: string | undefined;
  await until("the takeover is logged", LATE_SECONDS, async () => {
    line = (await takeoversOf(node)).findLast((each) => !earlier.includes(each));
    return line !== undefined;
  });
  return line?.slice(line.indexOf("proof=")) ?? "";
}
