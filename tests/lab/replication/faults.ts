/**
 * Faults after which the writer of a database and a disk is replaced, although it may still run.
 *
 * @module
 */
import type { LabNetwork } from "../../../scripts/lab/network.ts";
import type { LabNode } from "../lab_node.ts";

const DAEMON_AND_KEEPER = "$(cat /run/units/pentad.service /run/pentad/keeper.pid)";
/** By then DRBD has asked the daemon whether it may continue alone, and the lease still lasts. */
const LATE_SECONDS = 5;

export interface LabFault {
  readonly name: string;
  readonly cut: "power" | "both" | "outgoing" | "incoming" | "nothing";
  /** The signal for daemon and keeper, after which nothing kills the resources. */
  readonly signal?: "STOP" | "KILL";
  /** True if the signal follows the cut, so that it finds the daemon in the middle of its reaction. */
  readonly isLate?: boolean;
}

/** Their number is odd, so that a long series strikes each host with each of them. */
export const FAULTS: readonly LabFault[] = [
  { name: "frozen, cut off", cut: "both", signal: "STOP" },
  { name: "power cut", cut: "power" },
  { name: "frozen, network intact", cut: "nothing", signal: "STOP" },
  { name: "frozen, nothing gets out", cut: "outgoing", signal: "STOP" },
  { name: "cut off", cut: "both" },
  { name: "frozen, nothing gets in", cut: "incoming", signal: "STOP" },
  { name: "cut off, then frozen", cut: "both", signal: "STOP", isLate: true },
  { name: "killed, network intact", cut: "nothing", signal: "KILL" },
  { name: "nothing gets out", cut: "outgoing" },
  { name: "nothing gets in, then frozen", cut: "incoming", signal: "STOP", isLate: true },
  { name: "nothing gets out, then killed", cut: "outgoing", signal: "KILL", isLate: true },
];

/** Blocks instead of unplugging, so that the observer on the bridge still reaches the host. */
export async function inflict(
  { cut, signal, isLate }: LabFault,
  network: LabNetwork,
  { host, name }: LabNode,
): Promise<void> {
  if (signal !== undefined) {
    const kill = `kill -${signal} ${DAEMON_AND_KEEPER}`;
    await host.must(
      isLate ? `(sleep ${LATE_SECONDS}; ${kill}) </dev/null >/dev/null 2>&1 &` : kill,
    );
  }
  if (cut === "power") await host.cut();
  if (cut === "both" || cut === "outgoing") await network.block(name, "any");
  if (cut === "both" || cut === "incoming") await network.block("any", name);
}

export async function thaw({ host }: LabNode): Promise<void> {
  await host.must(`kill -CONT ${DAEMON_AND_KEEPER}`);
}
