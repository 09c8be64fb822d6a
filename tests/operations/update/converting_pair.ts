/** A played pair whose service converts its data, and a manager that obeys the bar of an update. */
import assert from "node:assert/strict";
import { printDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { decodeText } from "../../../mod/base/codec/bytes.ts";
import type { ResourceId } from "../../../mod/base/id.ts";
import { NOTHING_OBSERVED } from "../../../mod/base/requirements/record.ts";
import { RESULT_PREFIX } from "../../../mod/base/shell/data_verbs.ts";
import { COMMANDS_FILE } from "../../../mod/base/tree_paths.ts";
import { locateSkewRecord } from "../../../mod/base/updates/skew_record.ts";
import { DataRecords } from "../../../mod/ha/readiness/data_records.ts";
import { readOperation } from "../../../mod/operations/journal.ts";
import type { HostCommand } from "../../../mod/operations/protect/host_calls.ts";
import {
  INSPECT_HOST,
  REFRESH_LISTS,
  SIMULATE_UPGRADE,
} from "../../../mod/operations/update/scripts.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";
import { ending, post } from "../cluster/set_up.ts";
import { Pair } from "../interrupted/pair.ts";
import { PlayedHosts } from "./world.ts";

const SERVICE = "exec:a" as ResourceId;

/** What dpkg and apt know on one host. */
interface PlayedPackages {
  /** The version of the package `a`; 0 if dpkg does not list it. */
  version: number;
  state: "installed" | "half-installed";
  /** False if neither the mirror nor a file has version 2 for this host. */
  canGetUpdate: boolean;
  /** The packages that this host takes for the service's own. */
  own: readonly string[];
}

function playPackages(): PlayedPackages {
  return { version: 1, state: "installed", canGetUpdate: true, own: ["a"] };
}

/** `exec:a` runs on nodeA. Version 2 of its package converts the data when it meets that. */
export class ConvertingPair extends Pair {
  readonly hosts = { nodeA: playPackages(), nodeB: playPackages() };
  /** The newest version that has met the data. */
  dataVersion = 1;
  /** True once an older version has started on newer data. */
  hasOldCodeRun = false;
  failsItsCheck = false;
  hasRoomForCopy = false;
  /** Called while the package manager runs. */
  onInstall = (_node: string) => {};

  constructor(others: Readonly<Record<string, string>> = {}) {
    super();
    const { node } = this;
    new PlayedHosts(node, { [SERVICE]: "nodeA", ...others });
    this.react = () => this.#manage();

    node.put("ha/disks/a", decodeText(printDisk(replicatedDisk(["nodeA", "nodeB"]))) ?? "");
    const lists = { units: [], users: [], packages: [], directories: [] };
    const service = { name: "a", resource: SERVICE, ...lists };
    const request = { service: "a", data: [], config: [] };
    const plan = { recipe: "unit", request, service, address: null, hosts: {}, disk: {} };
    node.put("ha/protected.json", JSON.stringify([plan]));

    node.lookAtHost = (call) => Promise.resolve({ code: 0, out: this.#look(call), err: "" });
    node.runOnHost = (job) => Promise.resolve({ code: this.#run(job), err: "it has failed" });
    node.askInspector = () =>
      Promise.resolve({ requirements: [], candidates: [], observed: NOTHING_OBSERVED });
    node.callMember = (_, { kind }) => {
      const fails = this.failsItsCheck && kind === "restart-progress";
      return Promise.resolve({ outcome: fails ? "failed" : "done", text: "" });
    };
  }

  get barred(): string[] {
    const [records, path] = [new DataRecords(), locateSkewRecord(SERVICE)];
    records.note(path, this.node.read(path));
    return Object.keys(this.hosts).filter((host) => records.ofVersion(SERVICE, host) !== null);
  }

  get activeNode(): string | null {
    return this.node.document.resources.find(({ id }) => id === SERVICE)?.node ?? null;
  }

  /** Returns why the update has stopped, which is empty if it has not, and its notes. */
  async update(command?: string): Promise<{ readonly why: string; readonly notes: string }> {
    const { id } = await post(this.nodeB, "/v1/rolling-updates", { command });
    await ending(this, id);
    const { problem, notes } = readOperation(this.node, id) ?? assert.fail("It is refused");
    return { why: problem?.why ?? "", notes: notes.join("\n") };
  }

  #findPackages(node: string | null | undefined): PlayedPackages {
    return node === "nodeA" ? this.hosts.nodeA : this.hosts.nodeB;
  }

  #manage(): void {
    const { node } = this;
    const orders = node.text(COMMANDS_FILE);
    const others = orders.replace(/^(migrate|retry) .*\n/gm, "");
    if (others !== orders) node.put(COMMANDS_FILE, others);

    const online = node.document.nodes.filter(({ state }) => state === "online")
      .map(({ name }) => name);
    const resources = node.document.resources.map((each) => {
      const fit = online.filter((name) => each.id !== SERVICE || !this.barred.includes(name));
      const to = fit.find((name) => orders.includes(`migrate ${each.id} ${name}`)) ??
        fit.find((name) => name === each.node) ?? fit[0] ?? each.node;
      if (each.id === SERVICE && to !== each.node) this.#meetData(this.#findPackages(to).version);
      return { ...each, node: to };
    });
    node.document = { ...node.document, resources };
  }

  #meetData(version: number): void {
    this.hasOldCodeRun ||= version < this.dataVersion;
    this.dataVersion = Math.max(this.dataVersion, version);
  }

  #look(call: HostCommand): string {
    const { version, state, canGetUpdate, own } = this.#findPackages(call.env?.HOSTNAME);
    if ("verb" in call) return RESULT_PREFIX + JSON.stringify([{ own, server: [], skipped: [] }]);
    if (call.script === INSPECT_HOST) return version === 0 ? "" : `package a ${state} ${version}`;
    const isOffered = call.script.includes(SIMULATE_UPGRADE) && canGetUpdate && version === 1;
    return isOffered ? "Inst a [1] (2)" : "";
  }

  #run(job: HostCommand): number {
    const node = job.env?.HOSTNAME ?? "";
    const packages = this.#findPackages(node);
    if ("verb" in job) return job.verb === "keep-restore-point" && !this.hasRoomForCopy ? 1 : 0;
    if (job.script === REFRESH_LISTS) return packages.canGetUpdate ? 0 : 1;

    const [, command] = job.args;
    if (command === undefined) return 0;
    if (packages.canGetUpdate && /a=2|upgrade$|^dpkg -i/.test(command)) packages.version = 2;
    if (node === this.activeNode) this.#meetData(packages.version);
    this.onInstall(node);
    return 0;
  }
}
