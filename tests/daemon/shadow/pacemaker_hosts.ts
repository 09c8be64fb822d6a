/** A Pacemaker and corosync cluster, as packaged by Debian, with an address and a route. */
import type { Namespaces } from "../../support/namespaces.ts";
import type { ForeignHost } from "./foreign_hosts.ts";

/** The programs that it needs. */
export const PACEMAKER = [
  "corosync",
  "pacemakerd",
  "crm_mon",
  "cibadmin",
  "crm_attribute",
] as const;

export function primitive(
  id: string,
  type: string,
  values: Readonly<Record<string, string>>,
): string {
  const pairs = Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`);
  return `<primitive id="${id}" class="ocf" provider="heartbeat" type="${type}">` +
    `<instance_attributes id="${id}-values">${pairs.join("")}</instance_attributes></primitive>`;
}

/** Corosync's usual port, and an alternative for hosts on which pentad uses the usual one. */
export const COROSYNC_PORTS = { usual: 5405, other: 5505 } as const;

/** The configuration of corosync for these hosts. */
export function corosyncConf(
  names: readonly string[],
  network: Namespaces,
  port: number = COROSYNC_PORTS.other,
): string {
  const nodes = names.map((name, at) =>
    `  node {\n    ring0_addr: ${network.address(at)}\n    name: ${name}\n    nodeid: ${
      at + 1
    }\n  }\n`
  );
  return "totem {\n  version: 2\n  cluster_name: old\n  transport: knet\n" +
    "  crypto_cipher: none\n  crypto_hash: none\n" +
    `  interface {\n    linknumber: 0\n    mcastport: ${port}\n  }\n}\n` +
    `nodelist {\n${nodes.join("")}}\nquorum {\n  provider: corosync_votequorum\n` +
    `  two_node: ${names.length === 2 ? 1 : 0}\n  wait_for_all: 0\n}\n` +
    "system {\n  sched_rr: no\n  move_to_root_cgroup: no\n}\n" +
    "logging {\n  to_stderr: yes\n  to_syslog: no\n}\n";
}

/** Starts the cluster on all hosts, and gives it an address. Returns the processes of pacemakerd. */
export async function formPacemaker(
  hosts: readonly ForeignHost[],
  network: Namespaces,
): Promise<readonly Deno.ChildProcess[]> {
  const text = corosyncConf(hosts.map(({ name }) => name), network);
  const managers = hosts.map((host) => {
    Deno.writeTextFileSync(`${host.folder}/etc/corosync/corosync.conf`, text);
    host.start("corosync", "-f");
    return host.start(
      ...["sh", "-c"],
      "for place in blackbox cib cores pengine; do " +
        "install -d -o hacluster -g haclient /var/lib/pacemaker/$place; done; " +
        "install -d -o hacluster -g haclient /var/log/pacemaker; " +
        "until corosync-quorumtool -s > /dev/null 2>&1; do sleep 0.1; done; exec pacemakerd",
    );
  });
  const [first] = hosts;
  const address = { ip: network.address(99), cidr_netmask: "24", nic: "eth0" };
  const route = { destination: "198.51.100.0/24", device: "eth0" };
  const resources = `<resources><group id="front">${primitive("vip", "IPaddr2", address)}` +
    `${primitive("way", "Route", route)}</group></resources>`;
  await first?.retried("crm_attribute", "--name", "stonith-enabled", "--update", "false");
  await first?.retried("cibadmin", "--replace", "--scope", "resources", "--xml-text", resources);
  // A shadow needs an answer from its own host.
  for (const host of hosts) await host.retried("sh", "-c", "cibadmin --query && crm_node --name");
  return managers;
}
