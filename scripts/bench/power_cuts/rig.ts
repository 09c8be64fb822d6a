/**
 * A pair on lab hosts with one proof of death, and the service that it runs. The third host is the
 * array or the witness server.
 *
 * @module
 */
import { Boards, boardState } from "../../../tests/lab/boards.ts";
import {
  BEGIN_SECONDS,
  formPair,
  isWhole,
  serveWitness,
  usesDisk,
  useWitness,
} from "../../../tests/lab/forming.ts";
import { LabNode } from "../../../tests/lab/lab_node.ts";
import { DISK_BYTES } from "../../../tests/lab/records.ts";
import type { Lab } from "../../lab/lab.ts";
import { until } from "../../lab/shell.ts";
import type { Part } from "../outages.ts";
import type { Service } from "./service.ts";

/** See the module's documentation. The caller must close it. */
export class Rig {
  readonly lab: Lab;
  readonly part: Part;
  readonly service: Service;
  readonly nodes: readonly [LabNode, LabNode];
  readonly #boards = new Boards();

  constructor(lab: Lab, part: Part, service: Service) {
    this.lab = lab;
    this.part = part;
    this.service = service;
    this.nodes = [new LabNode(lab, 1), new LabNode(lab, 2)];
  }

  /** Forms the cluster, and starts the service. */
  async form(): Promise<void> {
    const { lab, nodes, part: { profile, proof } } = this;
    const [first] = nodes;
    const local = proof !== "disk";
    if (local) await serveWitness(lab);
    else await lab.host(3).must(`/lab/target.sh lio ${DISK_BYTES}`);
    // A new cluster cannot begin with `quiet`, and with `standard` no host is reset while it forms.
    await formPair(nodes, { profile: "standard", local });
    for (const node of nodes) await node.until("the pair is whole", isWhole, BEGIN_SECONDS);
    if (local) await useWitness(lab, first);
    if (proof === "device") await this.#boards.give(lab, nodes);
    await first.ask("POST", "/v1/ha/resources", { id: "exec:web", ...this.service.resource });
    await until("the service runs", BEGIN_SECONDS, () => this.service.latest() !== null);
    const pentad = (await lab.pentad()).join(" ");
    await first.host.must(`${pentad} heartbeat profile ${profile} --accept-risk false-alarms`);
    // The compiled code must survive the first cut.
    for (const { host } of nodes) await host.must("sync");
  }

  /** Returns the node that runs the service, and the other one. */
  roles(): { readonly owner: LabNode; readonly heir: LabNode } {
    const [a, b] = this.nodes;
    return this.service.latest()?.host === a.name ? { owner: a, heir: b } : { owner: b, heir: a };
  }

  /** True if the heir could take over now, with the proof that is measured. */
  async isReady(): Promise<boolean> {
    const { owner, heir } = this.roles();
    try {
      // Ask the owner first: the heir may still be starting, and each failed request to it costs a
      // new ssh connection.
      if (!await this.#isWell(owner) || !await this.#isWell(heir)) return false;
      return this.part.proof !== "device" || await boardState(heir, owner.name) === "on";
    } catch {
      // A daemon is not running yet, or its host has been reset.
      return false;
    }
  }

  /** Returns a node that the other one considers down; null if there is none. */
  async silentNode(): Promise<LabNode | null> {
    const { owner, heir } = this.roles();
    for (const [node, other] of [[owner, heir], [heir, owner]] as const) {
      const status = await node.status();
      if (status?.nodes.some(({ state }) => state === "down")) return other;
    }
    return null;
  }

  async close(): Promise<void> {
    this.service.close();
    for (const node of this.nodes) node.hangUp();
    await this.#boards.close();
  }

  async #isWell(node: LabNode): Promise<boolean> {
    const status = await node.status();
    if (status === null || !isWhole(status)) return false;
    if (status.resources[0]?.state !== "started") return false;
    if (this.part.proof === "disk") return usesDisk(status);
    const { votes, held } = await node.ask("GET", "/v1/storage/witness");
    return votes && !held;
  }
}
