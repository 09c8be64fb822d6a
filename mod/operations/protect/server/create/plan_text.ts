/** Says what `protect --create` and `unprotect --remove` are about to do. Pure. @module */
import { BOOTSTRAP_TOOL } from "../../../../base/server/create/verbs.ts";
import { formatBytes } from "../../../../base/size.ts";
import { counted } from "../../../../base/text/counted.ts";
import { firstOf } from "../../../../base/text/first_of.ts";
import { listLinkLines } from "../../link.ts";
import type { Plan } from "../../plan.ts";
import type { NewServerPlan } from "../plan_types.ts";
import { planBoot } from "./plan.ts";

const KEYS_NAMED_MAX = 10;

/** Returns the plan of `protect --create`, as sentences. */
export function describeCreation(plan: NewServerPlan): string[] {
  const { source, standby, request, service: { name, details } } = plan;
  const { release, mirror, hostname, timeZone, locale } = details;
  const privileges = request.privileged
    ? "it is PRIVILEGED: its administrator can gain root on both hosts"
    : "it uses the kernel of its host, where its root has no privileges";

  return [
    `server:${name} is a new, empty Debian server: ${source} runs it, and ${standby} takes over`,
    ...describeNewDisk(plan),
    `${BOOTSTRAP_TOOL} installs Debian ${release} from ${mirror}, and verifies Debian's signatures`,
    `it has the host name ${hostname}, the time zone ${timeZone} and the locale ${locale}`,
    ...describeNetwork(plan),
    describeLogin(plan),
    privileges,
  ];
}

/** Says where the disk of a server without a source is made, and how it is replicated. */
export function describeNewDisk(plan: Plan): string[] {
  const { source, standby, hosts, disk } = plan;
  const places = [source, standby].map((node) => `${hosts[node]?.volume ?? "a volume"} on ${node}`);
  return [
    `it gets a new replicated disk of ${formatBytes(disk?.size ?? 0)}: ${places.join(", ")}`,
    ...listLinkLines(plan),
  ];
}

function describeNetwork(plan: NewServerPlan): string[] {
  const { address, source, service: { details: { gateway, nameServers } } } = plan;
  const routing = gateway === null
    ? `it gets NO GATEWAY, because ${source} has none in that subnet; ` +
      "add one to its /etc/network/interfaces"
    : `its gateway is ${gateway}`;
  const naming = nameServers.length === 0
    ? `it gets NO NAME SERVER, because ${source} names none on another machine; ` +
      "add one to its /etc/resolv.conf"
    : `it resolves names with ${nameServers.join(", ")}`;
  return [`clients reach it at ${address}, with the MAC ${planBoot(plan).mac}`, routing, naming];
}

function describeLogin({ source, service: { name, details: { keys } } }: NewServerPlan): string {
  if (keys.length === 0) {
    return `root has no SSH key on ${source} that the server could take, and gets no password; ` +
      `the way in is pentad shell ${name}`;
  }
  return `root gets no password, and logs in with ${counted(keys.length, "SSH key")} that ` +
    `${source} accepts: ${firstOf(keys, KEYS_NAMED_MAX)}`;
}

/** Returns the plan of `unprotect --remove`, as sentences. */
export function describeRemoval({ service }: Plan): string[] {
  return [
    `server:${service.name} is shut down and removed; NO MACHINE runs its services afterwards`,
    "the disk is no longer replicated; both hosts keep their volumes, with the server's files",
  ];
}
