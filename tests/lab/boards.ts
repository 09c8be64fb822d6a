/**
 * Management boards for lab hosts. Each board has its own power supply, and starts or kills the
 * process of its host.
 *
 * @module
 */
import type { DeviceKnowledge } from "../../mod/ha/fencing/switches.ts";
import type { Lab } from "../../scripts/lab/lab.ts";
import { IpmiBoard } from "../host/ipmi_board.ts";
import { BEGIN_SECONDS } from "./forming.ts";
import type { LabNode } from "./lab_node.ts";

/** A fence agent starts slowly on a lab host. */
const AGENT_SECONDS = 60;

/** The boards of a cluster. The caller must close them. */
export class Boards {
  readonly #boards: IpmiBoard[] = [];

  /** Gives each node a board, and adds a fence device for it to the cluster; only once. */
  async give({ network }: Lab, nodes: readonly [LabNode, LabNode]): Promise<void> {
    if (this.#boards.length > 0) return;
    const place = { address: network.outside(0), prefix: network.prefix };
    const made = nodes.map(({ name, host }) => {
      return { name, board: new IpmiBoard(scriptOf(host.switch), place) };
    });
    this.#boards.push(...made.map(({ board }) => board));
    for (const { name, board } of made) {
      const given = board.parameters.map((each) => each.split("=") as [string, string]);
      // By default, the agent waits two seconds after each command.
      const parameters = { ...Object.fromEntries(given), power_wait: "0" };
      const device = { name, node: name, agent: "fence_ipmilan", timeout: AGENT_SECONDS };
      await nodes[0].ask("POST", "/v1/fence-devices", { ...device, parameters }, BEGIN_SECONDS);
    }
  }

  async close(): Promise<void> {
    for (const board of this.#boards.splice(0)) await board.close();
  }
}

/** Returns what the board of the other node, `name`, last reported to `node`. */
export async function boardState(node: LabNode, name: string): Promise<DeviceKnowledge["state"]> {
  const { devices } = await node.ask("GET", "/v1/fence-devices");
  return devices.find((each: { name: string }) => each.name === name)?.state ?? "unknown";
}

function scriptOf(powerSwitch: string): string {
  return `case "$*" in
*"get power") ${powerSwitch} state && echo power:1 || echo power:0 ;;
*"set power 0") ${powerSwitch} off ;;
*"set power 1") ${powerSwitch} on ;;
esac
`;
}
