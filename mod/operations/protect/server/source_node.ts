/** What the cluster must be like for one of its own nodes to be a source. Pure. @module */
import { hostOf } from "../../../base/address.ts";
import type { Obstacle, SourceNetwork, Workload } from "../../../base/server/source/verbs.ts";
import { isInNetwork, parseNetwork } from "../../../base/cluster/own_network.ts";
import { ask, type Asking } from "../../calls.ts";
import type { Draft } from "../../draft.ts";
import { NOTIFICATIONS_FILE, readTargets } from "../../files/notification_targets.ts";
import type { Plan } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { isCopiedServer } from "./plan_types.ts";

const LOOPBACK = /^(localhost\b|127\.|\[?::1\]?$)/;

/** Throws if the cluster reaches a node at a secondary address that its server is to take. */
export function* mustSpareAddress(address: string, { addresses }: SourceNetwork): Asking<void> {
  const [ip = ""] = address.split("/");
  const subnet = parseNetwork(addresses.find((each) => each.startsWith(`${ip}/`)) ?? "");
  if (subnet === null) return;
  const members = yield* ask("memberAddresses");
  const node = members.find(({ links, peer }) => [...links, peer].map(hostOf).includes(ip));
  if (node === undefined) return;

  const own = addresses.map((each) => each.replace(/\/.*/, ""))
    .find((each) => isInNetwork(each, subnet));
  const other = members.find((each) => each !== node)?.name;
  const options = `--link ${node.links.join(" ")} --peer ${node.peer}`
    .replaceAll(` ${ip}:`, ` ${own}:`);
  throw cannotProtect([
    `the cluster still reaches ${node.name} at ${ip}; move it to ${own}, also in any firewall`,
    `on ${node.name}, run: sed -i 's/"${ip}:/"${own}:/g' /etc/pentad/settings.json && ` +
    "systemctl restart pentad",
    `on ${other}, run: pentad node readdress ${node.name} ${options} --accept-risk cut-off`,
  ].join("\n"));
}

/** Returns the notifications that depend on a node's services. A script may call its sendmail. */
export function checkNotifications(files: Draft, { ports }: Workload): Obstacle[] {
  return readTargets(files.read(NOTIFICATIONS_FILE)).targets.filter((target) => {
    if (target.kind === "script") return ports.includes("tcp/25");
    return LOOPBACK.test(target.kind === "mail" ? target.host : new URL(target.url).hostname);
  }).map(({ name }) => ({
    key: `notify:${name}`,
    what: `notifications to ${name} may need a service of this host, which will be parked`,
    remedy: "send them through another machine with pentad notify set",
    isWaivable: true,
  }));
}

/** Throws if one of these hosts is parked, so that a service's units would not start there. */
export function mustBeUnparked(hosts: readonly string[], plans: readonly Plan[]): void {
  for (const { service } of plans.filter(isCopiedServer)) {
    const node = hosts.find((each) => each === service.details.sourceNode);
    if (node === undefined) continue;
    throw cannotProtect(
      `the services of ${node} have moved into server:${service.name}, and are parked on the host; ` +
        "install this one in that server, which protects it too",
    );
  }
}
