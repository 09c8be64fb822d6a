/**
 * Finds the control groups of containers. A frozen container's kernel still answers ARP and TCP, so
 * it may pause only if the network reaches it through this host's addresses alone.
 *
 * @module
 */
import { readableText } from "../fs/readable.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { findSystemGroups, listTasks } from "../process/cgroup.ts";
import { queryUrgently } from "./query.ts";

/** The bridges that docker and podman make for their private networks. */
const PRIVATE_BRIDGE = /^(docker0|br-[0-9a-f]{12}|(cni-)?podman\d+)$/;
const NO_GATEWAY = "00000000";

/** Returns the groups of the running containers that match. Throws unless all are found. */
export async function findContainerGroups(filter: string): Promise<readonly string[]> {
  const lists = await Promise.all(["docker", "podman"].map((each) => listContainers(each, filter)));
  const ids = [...new Set(lists.flat())];
  if (ids.length === 0) throw new Error("No engine lists its containers");

  return ids.flatMap((id) => {
    const names = [id, `docker-${id}.scope`, `libpod-${id}`, `libpod-${id}.scope`];
    const groups = findSystemGroups((name) => names.includes(name));
    if (groups.length === 0) throw new Error(`The container ${id} has no control group`);
    return groups;
  });
}

async function listContainers(engine: string, filter: string): Promise<readonly string[]> {
  const command = [engine, "ps", "--quiet", "--no-trunc", "--filter", filter];
  try {
    return (await queryUrgently(command)).out.match(/^[0-9a-f]{64}$/gm) ?? [];
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [];
    throw error;
  }
}

/** True if a process of the group has a network namespace that other hosts may reach directly. */
export function hasOwnAddress(group: string): boolean {
  const spaces = new Map(listTasks(group, "procs").map((pid) => [findNetworkSpace(pid), pid]));
  spaces.delete(findNetworkSpace(Deno.pid));
  spaces.delete(null);

  const read = (pid: number, file: string) => readableText(`/proc/${pid}/net/${file}`) ?? "";
  return spaces.values().some((pid) =>
    !isBehindHost(
      { routes: read(pid, "route"), ipv6: read(pid, "if_inet6") },
      read(Deno.pid, "route"),
    )
  );
}

/** True if each link of a namespace is on a private bridge. The texts are those of /proc/net. */
export function isBehindHost(
  space: { readonly routes: string; readonly ipv6: string },
  hostRoutes: string,
): boolean {
  const bridged = listSubnets(hostRoutes).filter(({ link }) => PRIVATE_BRIDGE.test(link));
  const own = listSubnets(space.routes);
  const ipv6Links = space.ipv6.match(/\S+$/gm) ?? [];
  return own.every(({ subnet }) => bridged.some((each) => each.subnet === subnet)) &&
    ipv6Links.every((name) => name === "lo" || own.some(({ link }) => link === name));
}

function listSubnets(routes: string): { readonly link: string; readonly subnet: string }[] {
  return routes.split("\n").flatMap((line) => {
    const [link = "", destination, gateway, , , , , mask] = line.split(/\s+/);
    return gateway === NO_GATEWAY ? [{ link, subnet: `${destination}/${mask}` }] : [];
  });
}

function findNetworkSpace(pid: number): string | null {
  try {
    return inMemory(`/proc/${pid}/ns/net`, Deno.readLinkSync);
  } catch {
    return null;
  }
}
