/**
 * A pair with a witness server, a replicated disk with a file system, and PostgreSQL, set up as the
 * manual says.
 *
 * @module
 */
import type { StatusDocument } from "../../../mod/node/view.ts";
import { type Ran, until } from "../../../scripts/lab/shell.ts";
import { BIN } from "../../daemon/databases/postgresql_world.ts";
import { pause } from "../../support/local_cluster.ts";
import { shellBlocks } from "../../support/manual.ts";
import { fingerprint, letIn } from "../../support/ssh_roots.ts";
import { BEGIN_SECONDS, isWhole } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import { FILE, type Machines } from "../machines.ts";
import { ADDRESS, Customer, FILES } from "./customer.ts";

const VERSION = BIN?.split("/").at(-2) ?? "";
/** A lab host has no systemd, and needs more than the minute that a command waits by default. */
const PREAMBLE = `set -e; cd /; export _SYSTEMCTL_SKIP_REDIRECT=1
pentad() { command pentad --wait ${BEGIN_SECONDS} "$@"; }`;

/**
 * A lab host sees the packages of this machine, but no init system starts their servers. So this
 * leaves PostgreSQL as Debian does, with an empty cluster that runs.
 */
const PACKAGES = `
[ -d /etc/postgresql/${VERSION}/main ] || pg_createcluster ${VERSION} main -- -N
pg_ctlcluster ${VERSION} main start`;
/** Each module of PAM costs a lab host more than the query that `runuser` is started for. */
const LEAN_PAM = `
printf '%s\\n' 'auth sufficient pam_rootok.so' 'session required pam_permit.so' >/etc/pam.d/runuser
: >/etc/pam.d/other`;
/** An agent's check takes a lab host seconds. */
const PATIENCE = { monitor_interval: 120, monitor_timeout: 120, start_timeout: BEGIN_SECONDS };
/** A host that has rebooted recovers and rewinds its database first. */
const COPY_SECONDS = 2 * BEGIN_SECONDS;

export class Shop {
  readonly machines: Machines;
  readonly customer: Customer;

  constructor(machines: Machines) {
    this.machines = machines;
    this.customer = new Customer(machines.lab);
  }

  /** Runs a script on a machine, until one of its commands fails. */
  try(at: number, script: string): Promise<Ran> {
    return this.machines.shell(at, `${PREAMBLE}\n${script}`);
  }

  async run(at: number, script: string): Promise<Ran> {
    const result = await this.try(at, script);
    if (result.code === 0) return result;
    throw new Error(`h${at + 1}: ${script}: exit ${result.code}: ${result.err}${result.out}`);
  }

  /** Gives a bare machine what the manual asks for. */
  async equip(at: number): Promise<void> {
    await this.run(at, `${PACKAGES}\n${LEAN_PAM}\nmkdir ${FILES}`);
  }

  async open(): Promise<void> {
    const { machines } = this;
    const [both = "", first = "", second = "", add = ""] = shellBlocks(
      "reference/databases.md",
      "PostgreSQL",
    )
      .map((block) =>
        block.replace(/\b15\b/g, VERSION).replace("10.0.0.5", ADDRESS)
          .replace("-h nodeA", `-h ${machines.address(0)}`).replace("nodeA,nodeB", "h1,h2")
      );
    await Promise.all([
      ...[0, 1].map((at) => this.equip(at).then(() => this.run(at, `${both}\n${FILE} install`))),
      this.run(2, `${FILE} witness install`),
    ]);
    await this.run(0, `${first}\nrunuser -u postgres -- psql -c 'create table orders (id int)'`);
    await this.run(1, second);
    await this.#form();
    await this.#addDisk();
    await this.run(0, add);
    await machines.node(0).ask("PATCH", "/v1/ha/resources/ocf:shop", PATIENCE, BEGIN_SECONDS);
  }

  async #form(): Promise<void> {
    const { machines } = this;
    await Promise.all([this.run(0, "pentad init shop"), letIn(machines, 1, 0)]);
    const join = `pentad join ${machines.address(0)} --fingerprint ${await fingerprint(
      machines,
      0,
    )}`;
    const [{ out }] = await Promise.all([this.run(2, "pentad witness ticket"), this.run(1, join)]);
    await machines.whole(2);
    const place = { kind: "ticket", ticket: /pentad-witness-\S+/.exec(out)?.[0] };
    const body = { place, commit: true };
    await machines.node(0).ask("PUT", "/v1/storage/witness/place", body, BEGIN_SECONDS);
  }

  async #addDisk(): Promise<void> {
    const node = this.machines.node(0);
    await this.run(0, "pentad disk add data --size 16M");
    const status = await node.until(
      "the disk is in use",
      (each) => nodeOf(each, "disk:data") !== null,
      BEGIN_SECONDS,
    );
    await this.run(nodeOf(status, "disk:data") === node.name ? 0 : 1, "mkfs.ext4 -q /dev/drbd200");
    const params = `device=/dev/drbd200 directory=${FILES} fstype=ext4`;
    const files = { id: "ocf:files", agent: "heartbeat:Filesystem", params, state: "stopped" };
    await node.ask("POST", "/v1/ha/resources", { ...files, ...PATIENCE }, BEGIN_SECONDS);
    const resources = ["disk:data", files.id];
    const rules = [
      { id: "data", kind: "resource-affinity", resources, affinity: "positive" },
      { id: "data-first", kind: "ordering", resources, strict: true },
    ];
    for (const rule of rules) await node.ask("POST", "/v1/ha/rules", rule, BEGIN_SECONDS);
    await node.ask("PATCH", `/v1/ha/resources/${files.id}`, { state: "started" }, BEGIN_SECONDS);
  }

  /** Moves these resources to PostgreSQL's writer; returns the index of that machine. */
  async gather(ids: readonly string[]): Promise<number> {
    await this.untilProtected();
    const status = await this.machines.node(0).until("it answers", () => true, BEGIN_SECONDS);
    const at = nodeOf(status, "ocf:shop") === this.machines.node(0).name ? 0 : 1;
    const node = this.machines.node(at);
    const away = ids.filter((id) => nodeOf(status, id) !== node.name);
    for (const id of away) {
      await node.ask("POST", `/v1/ha/resources/${id}/migrate`, { node: node.name }, BEGIN_SECONDS);
    }
    await this.untilOn(node, ids);
    if (away.length > 0) await this.untilProtected();
    return at;
  }

  /** Waits until all resources run, each node has every copy, and the witness votes. */
  async untilProtected(): Promise<void> {
    for (const node of this.machines.nodes.slice(0, 2)) {
      const status = await node.until("both nodes have all data", isProtected, COPY_SECONDS, rest);
      const server = this.machines.nodes.find(({ name }) => name === nodeOf(status, "ocf:files"));
      this.customer.fileServer = server?.host ?? null;
      await until("the witness counts", BEGIN_SECONDS, async () => {
        const { votes } = await node.ask("GET", "/v1/storage/witness", undefined, BEGIN_SECONDS);
        return votes === true;
      });
    }
  }

  /** Waits until these resources run on `node`, which then has the file system. */
  async untilOn(node: LabNode, ids: readonly string[]): Promise<void> {
    await node.until(
      `${node.name} runs ${ids.join(", ")}`,
      (status) => ids.every((id) => nodeOf(status, id) === node.name),
      BEGIN_SECONDS,
    );
    this.customer.fileServer = node.host;
  }
}

/** Frequent requests for the status take the processor that a lab host needs to catch up. */
function rest(): Promise<void> {
  return pause(1000);
}

function nodeOf({ resources }: StatusDocument, id: string): string | null {
  return resources.find((each) => each.id === id && each.state === "started")?.node ?? null;
}

function isProtected(status: StatusDocument): boolean {
  const { disks = [], databases = [], resources } = status;
  const mirrored = [...disks, ...databases].filter(({ current, sole_owner: owner }) =>
    current.length === 2 && owner === undefined
  );
  return isWhole(status) && mirrored.length === Math.max(2, disks.length + databases.length) &&
    resources.every(({ state }) => state === "started");
}
