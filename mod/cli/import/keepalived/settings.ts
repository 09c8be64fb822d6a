/**
 * What the import report says about keepalived settings that do not depend on other settings.
 *
 * @module
 */
import type { Outcome } from "../plan.ts";

/**
 * What the import report says about a setting that is not converted: an outcome and an explanation.
 */
export type Fate = readonly [outcome: Exclude<Outcome, "written">, here: string];

type Fates = readonly (readonly [pattern: RegExp, fate: Fate])[];

const TIMES: Fate = [
  "built in",
  "the cluster's profile sets all timeouts: see pentad init --profile",
];
const ANNOUNCED: Fate = [
  "built in",
  "pentad announces an address several times, then once a minute",
];
const MESSAGES: Fate = ["by hand", "for notifications, run pentad notify set NAME mail to=ADDRESS"];
const SCRIPTS: Fate = [
  "by hand",
  "for notifications, use pentad notify set; for services that follow the address, use " +
  "pentad ha add and a rule",
];
const OWN: Fate = ["none", "it applies only to keepalived's own process"];
const ENCRYPTED: Fate = ["built in", "pentad always encrypts, with a key that it generates itself"];

/** What the import report says about each `vrrp_instance` setting; the first match wins. */
const INSTANCE: Fates = [
  [/^state$/, [
    "built in",
    "the priorities decide, and the node that already has the address wins a tie",
  ]],
  [/^virtual_router_id$/, ["built in", "resources are identified by name instead"]],
  [/^(advert_int|down_timer_adverts|preempt_delay)$/, TIMES],
  [/^authentication$/, ENCRYPTED],
  [/^(unicast_peer|unicast_src_ip|mcast_src_ip|version|native_ipv6|vrrp_)/, [
    "built in",
    "the nodes know each other's addresses",
  ]],
  [/^(garp_|lvs_sync_daemon|track_src_ip)/, ANNOUNCED],
  [/^(use_vmac|vmac_|use_ipvlan)/, [
    "none",
    "the IP address uses the MAC address of its current host, and pentad announces the change",
  ]],
  [/^(track_interface|dont_track_primary|linkbeat)/, [
    "built in",
    "an address requires its network link to be up",
  ]],
  [/^virtual_(routes|rules)$/, [
    "by hand",
    "run pentad ha add ocf:NAME --agent heartbeat:Route, and add a rule",
  ]],
  [/^track_(file|bfd)$/, ["none", "pentad tracks programs, not files or BFD"]],
  [/^notify/, SCRIPTS],
  [/^smtp_alert$/, MESSAGES],
  [/^accept$/, ["built in", "an address managed by pentad is an ordinary host address"]],
  [/^promote_secondaries$/, [
    "built in",
    "pentad enables this setting before it removes an address",
  ]],
];

/** What the import report says about top-level statements, outside any `vrrp_instance` block. */
const TOP: Fates = [
  [/^(static_\w+|interface_up_down_delays|net_namespace\w*|linkbeat_interfaces)$/, [
    "none",
    "the host's own network configuration stays as it is",
  ]],
  [/^(virtual_server|virtual_server_group|real_server|SSL)$/, [
    "none",
    "pentad does not balance load; use ipvsadm, HAProxy or nginx instead",
  ]],
  [/^include/, ["built in", "no file matches"]],
];

const GLOBAL: Fates = [
  [/^(notification_email\w*|smtp_\w+|email_faults)$/, MESSAGES],
  [/^router_id$/, ["built in", "the name of the node"]],
  [/^vrrp_(garp|gna)/, ANNOUNCED],
  [/^vrrp_(mcast|version|strict|skip)/, ["built in", "the nodes know each other's addresses"]],
  [/^(script_user|enable_script_security)$/, ["none", "checks run as root"]],
  [/^notify/, SCRIPTS],
];

const TABLES = { instance: INSTANCE, top: TOP, global: GLOBAL };

/** Returns what the import report says about the keepalived setting `name`. */
export function fateOf(where: keyof typeof TABLES, name: string): Fate {
  const found = TABLES[where].find(([pattern]) => pattern.test(name));
  if (found !== undefined) return found[1];
  return where === "global" ? OWN : ["none", "pentad has no such setting"];
}
