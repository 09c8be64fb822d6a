/** A pair with corosync and Pacemaker, as a reference for an idle pentad. @module */
import { hostsMissing, withHosts } from "../../../tests/daemon/shadow/foreign_hosts.ts";
import { formPacemaker, PACEMAKER } from "../../../tests/daemon/shadow/pacemaker_hosts.ts";
import { readableText } from "../../../mod/host/linux/fs/readable.ts";
import type { Processes } from "./idle.ts";

/** Runs `body` with the processes of one node, or with none if the pair cannot run on this host. */
export async function withPacemaker(body: (processes: Processes) => Promise<void>): Promise<void> {
  const missing = await hostsMissing(PACEMAKER);
  if (missing !== null) {
    console.log(`corosync and Pacemaker are not measured: ${missing}`);
    return await body(new Map());
  }
  await withHosts(["nodeA", "nodeB"], async (hosts, network) => {
    await formPacemaker(hosts, network);
    const pids = await hosts[0]?.pids() ?? [];
    const named = (name: string) =>
      pids.filter((pid) => readableText(`/proc/${pid}/comm`)?.startsWith(name));
    await body(new Map([["corosync", named("corosync")], ["Pacemaker", named("pacemaker")]]));
  });
}
