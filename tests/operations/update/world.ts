/** Hosts with packages, and a manager that moves resources, for a fake node. */
import { COMMANDS_FILE } from "../../../mod/base/tree_paths.ts";
import type { ResourceStatus } from "../../../mod/node/view.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import type { Script } from "../../../mod/operations/protect/host_calls.ts";
import { REFRESH_LISTS, SIMULATE_UPGRADE } from "../../../mod/operations/update/scripts.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { withoutSimulator } from "../interrupted/cluster.ts";
import { asScript } from "../../daemon/protect/as_script.ts";

export class PlayedHosts {
  /** The installations and moves, in order. */
  readonly history: string[] = [];
  readonly updated = new Set<string>();
  /** The resources that ran on a host while it installed. */
  readonly disturbed: string[] = [];
  offer = "Inst libc6 [1] (2 Debian:13/stable [amd64])";
  /** What the inspection of a host prints. */
  facts = { before: "", after: "" };
  exitCode = 0;
  /** True if nothing starts on an updated host. */
  isBroken = false;
  readonly #node: FakeNode;

  /** `places` has the node of each resource. */
  constructor(node: FakeNode, places: Readonly<Record<string, string>> = { "exec:a": "nodeA" }) {
    this.#node = node;
    withoutSimulator(node);
    const rest = { state: "started", wanted: "started", reason: "", detail: "" };
    const resources = Object.entries(places).map(([id, node]) => ({ id, node, ...rest }));
    node.document = { ...node.document, resources };
    const sections = resources.map(({ id }) => `${id.replace(":", ": ")}\n\tcommand a\n`);
    node.put("ha/resources.cfg", sections.join("\n"));
    node.lookAtHost = (script) =>
      Promise.resolve({ code: 0, out: this.#look(asScript(script)), err: "" });
    node.runOnHost = (job) =>
      Promise.resolve({ code: this.#run(asScript(job)), err: "E: dpkg has failed" });
  }

  readonly manage = (): void => {
    const node = this.#node;
    const orders = node.text(COMMANDS_FILE);
    const others = orders.replace(/^(migrate|retry) .*\n/gm, "");
    if (others !== orders) node.put(COMMANDS_FILE, others);
    const resources = node.document.resources.map((each) => this.#place(each, orders));
    node.document = { ...node.document, resources };
  };

  #place(resource: ResourceStatus, orders: string): ResourceStatus {
    const { id, node: from, protection } = resource;
    const online = this.#node.document.nodes.filter(({ state }) => state === "online")
      .map(({ name }) => name);
    const ordered = online.find((name) =>
      orders.includes(`migrate ${id} ${name}`) || (orders.includes(`retry ${id}`) && name !== from)
    );
    const to = ordered ?? online.find((name) => name === from) ?? online[0];
    if (to === undefined || to === from || protection?.code === "ha.pinned") return resource;
    this.history.push(`${id} to ${to}`);
    const fails = this.isBroken && this.updated.has(to);
    return { ...resource, node: to, state: fails ? "error" : "started", detail: "exit 1" };
  }

  #findHost({ env }: Script): string {
    return env?.HOSTNAME ?? this.#node.document.node?.name ?? "";
  }

  #look(script: Script): string {
    const isUpdated = this.updated.has(this.#findHost(script));
    if (script.script === SIMULATE_UPGRADE) return isUpdated ? "" : this.offer;
    return isUpdated ? this.facts.after : this.facts.before;
  }

  #run(job: Script): number {
    if (job.script.includes(REFRESH_LISTS)) return 0;
    const host = this.#findHost(job);
    this.history.push(`install ${host}`);
    const here = this.#node.document.resources.filter(({ node }) => node === host);
    this.disturbed.push(...here.map(({ id }) => id));
    if (this.exitCode === 0) this.updated.add(host);
    return this.exitCode;
  }
}

/** Lets a single daemon be whichever node has the operation. */
export function withHostInTurn(node: FakeNode): void {
  const { manage } = new PlayedHosts(node, {});
  const change = node.change.bind(node);
  node.change = async (ask) => {
    const outcome = await change(ask);
    const [open] = openOperations(node);
    const owner = open && { name: open.node, id: 0, boot: open.boot };
    node.document = { ...node.document, node: owner ?? node.document.node };
    manage();
    return outcome;
  };
}
