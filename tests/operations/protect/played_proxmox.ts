/** Proxmox VE and its manager, as far as the container 100 goes. */
import { locateWayBack } from "../../../mod/base/server/guest.ts";
import { definitionPath } from "../../../mod/ha/agents/vm/vm.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { printStatus, UNASSIGNED } from "../../../mod/ha/files/manager_status.ts";
import { RESOURCES_FILE, STATUS_FILE } from "../../../mod/ha/mod.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import type { Name } from "../interrupted/pair.ts";

const HOSTS = ["nodeA", "nodeB"] as const;
const BRIDGE = "bridge=vmbr0,mtu=1500";
const COVERED = new TextDecoder().decode(printStatus({
  nodes: new Map(),
  services: new Map([[resourceId("ct:100"), { ...UNASSIGNED, state: "stopped", covered: true }]]),
}));

export class PlayedProxmox {
  bridges: Record<Name, string | null> = { nodeA: BRIDGE, nodeB: BRIDGE };
  room = 1e12;
  isRunning = false;
  readonly #node: FakeNode;

  constructor(node: FakeNode) {
    this.#node = node;
    node.document = { ...node.document, serves_proxmox: true };
    node.put("storage.cfg", "pentad: pentad\n\tvgname pve\n\tthinpool data\n");
  }

  get owner(): Name | undefined {
    return HOSTS.find((host) => this.#node.read(locate(host)) !== null);
  }

  get definition(): string {
    return this.owner ? this.#node.text(locate(this.owner)) : "";
  }

  set definition(text: string) {
    this.#node.put(locate(this.owner ?? "nodeA"), text);
  }

  /** Either host reaches the source while the tree has the key, but only one has the volume. */
  canRun(verb: string, host: Name): boolean {
    const hasKey = this.#node.read(locateWayBack("office", "plan")) !== null;
    return hasKey && (verb.includes("park") || host === this.owner);
  }

  /** For a guest in HA, the button only changes the wanted state. */
  pressStart(): void {
    const text = this.#node.text(RESOURCES_FILE);
    if (this.#wanted === undefined) this.isRunning = this.#canStart;
    else this.#node.put(RESOURCES_FILE, text.replace("state stopped", "state started"));
  }

  destroy(): void {
    if (this.owner) this.#node.tree.delete(locate(this.owner));
    this.isRunning = false;
  }

  /** Takes the container away from a dead host, and puts it into its wanted state, if it is in HA. */
  manage(): void {
    const node = this.#node;
    const wanted = this.#wanted;
    node.document = { ...node.document, resources: [] };
    if (wanted === undefined) return;

    if (node.document.nodes.some(({ name, state }) => name === this.owner && state === "down")) {
      const { definition, owner } = this;
      this.destroy();
      node.put(locate(owner === "nodeA" ? "nodeB" : "nodeA"), definition);
    }
    this.isRunning = wanted === "started" && this.#canStart;
    const state = wanted === "started" && !this.isRunning ? "error" : wanted;
    const shown = { id: "ct:100", state, wanted, node: this.owner ?? null, reason: "", detail: "" };
    node.document = { ...node.document, resources: [shown] };
    if (node.text(STATUS_FILE) !== COVERED) node.put(STATUS_FILE, COVERED);
  }

  get #wanted(): string | undefined {
    return /^ct: 100\s+state (\w+)/m.exec(this.#node.text(RESOURCES_FILE))?.[1];
  }

  get #canStart(): boolean {
    return this.owner !== undefined && !/^lock: (?!mounted)/m.test(this.definition);
  }
}

function locate(host: Name): string {
  return definitionPath(host, 100, "ct");
}
