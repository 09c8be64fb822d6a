/**
 * Pacemaker and corosync, with corosync-qnetd as the witness of a pair. Its fence device is
 * `fence_dummy`, which only reports success: the host is already dead. A delay before it stands for
 * the wait for a watchdog, because sbd would need the machine's real one.
 *
 * @module
 */
import type { Host } from "../host.ts";
import type { Scene } from "../rows.ts";
import type { Site } from "../site.ts";
import { type Cluster, eventually, flushHosts } from "./cluster.ts";
import { attachVolume, createDisk, DISK } from "./drbd.ts";
import { installSite, installWeb, WEB_SERVER } from "./web.ts";

export interface PacemakerSettings {
  /** Lines for the section `totem` of corosync.conf. */
  readonly totem: readonly string[];
  readonly fenceDelaySeconds: number;
}

type Values = Readonly<Record<string, string | number>>;

const RESOURCE = "front";
const BOTH_MEMBERS = "corosync-quorumtool -s | grep -q '^Nodes: *2'";
const DISK_OPERATIONS = `<operations>
  <op id="primary" name="monitor" interval="29s" role="Promoted"/>
  <op id="secondary" name="monitor" interval="31s" role="Unpromoted"/>
  <op id="promote" name="promote" interval="0" timeout="90s"/></operations>`;
const WITH_DISK = `
  <rsc_colocation id="with" rsc="site" with-rsc="disks" with-rsc-role="Promoted" score="INFINITY"/>
  <rsc_order id="after" first="disks" first-action="promote" then="site" then-action="start"/>`;

export class PacemakerCluster implements Cluster {
  readonly hasAddress: boolean;
  readonly cycleMs: number;
  readonly #site: Site;
  readonly #hasDisk: boolean;
  readonly #settings: PacemakerSettings;
  #isPinned = false;

  constructor(site: Site, { service, hosts }: Scene, settings: PacemakerSettings) {
    this.#site = site;
    this.#hasDisk = hosts === "lab";
    this.#settings = settings;
    this.hasAddress = service === "address" || this.#hasDisk;
    // The token circles several times a second; corosync-qdevice sends a heartbeat every 8 s.
    this.cycleMs = site.witness === null ? 1000 : 8000;
  }

  async form(): Promise<void> {
    const { nodes, witness } = this.#site;
    await witness?.shell("mkdir /run/corosync-qnetd");
    await witness?.start("corosync-qnetd", "-f", "-s", "off");
    for (const node of nodes) {
      await (this.#hasDisk ? installSite : installWeb)(node);
      await node.write("/etc/corosync/corosync.conf", this.#corosyncConf());
      await node.shell(`
        rm -rf /var/lib/corosync /var/lib/pacemaker
        mkdir /var/lib/corosync
        install -d -o hacluster -g haclient /var/log/pacemaker /var/lib/pacemaker
        cd /var/lib/pacemaker
        install -d -o hacluster -g haclient blackbox cib cores pengine
        echo '${this.#cib()}' | install -o hacluster -g haclient -m 600 /dev/stdin cib/cib.xml`);
    }
    if (this.#hasDisk) await createDisk(nodes);
    await flushHosts(nodes);
    await Promise.all(nodes.map((node) => this.start(node)));
  }

  async start(node: Host): Promise<void> {
    if (this.#hasDisk) await attachVolume(node);
    await node.shell("mkdir -p /run/resource-agents");
    await node.start("corosync", "-f");
    await eventually("corosync answers", () => node.run("corosync-cmapctl", "totem"), 100);
    if (this.#site.witness !== null) {
      // corosync 3.1 may abort if the device's vote arrives while the nodes are joining.
      await eventually("both nodes are members", () => node.shell(BOTH_MEMBERS), 100);
      await node.shell("mkdir /run/corosync-qdevice");
      await node.start("corosync-qdevice", "-f");
    }
    await node.start("pacemakerd");
    await eventually("Pacemaker answers", () => node.run("cibadmin", "--query"));
  }

  async serving(): Promise<Host | null> {
    const { nodes } = this.#site;
    const status = await nodes[0].run("crm_mon", "--output-as=xml");
    const online = status.match(/<node [^>]* online="true"[^>]* pending="false"/g) ?? [];
    const manager = /<current_dc [^>]* name="(\w+)"/.exec(status)?.[1];
    if (online.length < nodes.length || manager === undefined) return null;
    const idle = `crmadmin --status ${manager} 2>&1 | grep -q S_IDLE`;
    await nodes[0].shell(`${idle}; corosync-quorumtool -s | grep -q 'Total votes: *3'`);
    if (this.#isPinned) {
      await nodes[0].run("crm_resource", "--clear", "--resource", this.#moved);
      this.#isPinned = false;
      return null;
    }
    if (this.#hasDisk) await nodes[0].run("grep", "-q", "UpToDate/UpToDate", "/proc/drbd");
    const started = `<resource id="${RESOURCE}"[^>]* role="Started"[^>]*>\\s*<node name="(\\w+)"`;
    return this.#site.node(new RegExp(started).exec(status)?.[1]);
  }

  /** This leaves a constraint, which is cleared once the cluster is idle. */
  async move(from: Host): Promise<void> {
    const { name } = this.#site.after(from);
    await from.run("crm_resource", "--move", "--resource", this.#moved, "--node", name);
    this.#isPinned = true;
  }

  get #moved(): string {
    return this.#hasDisk ? "site" : RESOURCE;
  }

  #corosyncConf(): string {
    const { nodes, witness } = this.#site;
    const section = (name: string, ...lines: readonly string[]) =>
      `${name} {\n${lines.join("\n")}\n}`;
    const net = section("net", `host: ${witness?.address}`, "tls: off", "algorithm: ffsplit");
    const device = witness === null ? "" : section("device", "model: net", "votes: 1", net);
    const members = nodes.map(({ name, address }, at) =>
      section("node", `name: ${name}`, `nodeid: ${at + 1}`, `ring0_addr: ${address}`)
    );
    return [
      section("totem", "version: 2", "cluster_name: bench", ...this.#settings.totem),
      section("nodelist", ...members),
      section("quorum", "provider: corosync_votequorum", device),
      // A real-time priority would take the processors from the other clusters.
      section("system", "sched_rr: no", "move_to_root_cgroup: no"),
      section("logging", "to_stderr: yes", "to_syslog: no"),
      "",
    ].join("\n");
  }

  /** With stickiness, a node that returns leaves the service where it is, as in the other products. */
  #cib(): string {
    const fence = primitive("fence", 'class="stonith" type="fence_dummy"', {
      pcmk_host_list: this.#site.nodes.map(({ name }) => name).join(" "),
      pcmk_delay_base: this.#settings.fenceDelaySeconds,
      status_file: "/run/fence_dummy",
    });
    const defaults = attributes("meta_attributes", "defaults", { "resource-stickiness": 100 });
    return '<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">' +
      `<configuration><crm_config/><nodes/><resources>${fence}${this.#service()}</resources>` +
      `<constraints>${this.#hasDisk ? WITH_DISK : ""}</constraints>` +
      `<rsc_defaults>${defaults}</rsc_defaults></configuration><status/></cib>`;
  }

  /** With a disk, these are the resources of the guide "Clusters from Scratch". */
  #service(): string {
    const agent = (type: string, provider = "heartbeat") =>
      `class="ocf" provider="${provider}" type="${type}"`;
    const address = (id: string) =>
      primitive(id, agent("IPaddr2"), { ip: this.#site.floating, cidr_netmask: 24 });
    if (!this.hasAddress) {
      const { program, options } = WEB_SERVER;
      return primitive(RESOURCE, agent("anything"), { binfile: program, cmdline_options: options });
    }
    if (!this.#hasDisk) return address(RESOURCE);
    const files = { device: DISK.device, directory: "/var/www", fstype: "ext4" };
    const clone = { promotable: "true", "promoted-max": 1, "clone-max": 2, notify: "true" };
    return `<clone id="disks">${attributes("meta_attributes", "clone", clone)}` +
      primitive("disk", agent("drbd", "linbit"), { drbd_resource: DISK.name }, DISK_OPERATIONS) +
      `</clone><group id="site">${primitive("files", agent("Filesystem"), files)}` +
      `${address("address")}${primitive(RESOURCE, agent("nginx"), {})}</group>`;
  }
}

function attributes(element: string, id: string, values: Values): string {
  const pairs = Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`);
  return `<${element} id="${id}">${pairs.join("")}</${element}>`;
}

function primitive(id: string, agent: string, values: Values, operations = ""): string {
  const own = attributes("instance_attributes", `${id}-values`, values);
  return `<primitive id="${id}" ${agent}>${own}${operations}</primitive>`;
}
