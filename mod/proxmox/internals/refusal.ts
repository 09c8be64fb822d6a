/** Refuses an action that a change in Proxmox VE has made unsafe. Pure. @module */
import { quotePerl, renderProbes } from "./probes.ts";
import { type RelianceName, RELIANCES } from "./reliances.ts";

export const REMEDY = "upgrade pentad, or reinstall the former packages (/var/log/apt/history.log)";
/** Only a full installation has this module, and only that is probed. */
export const CORE_MODULE = "PVE/Cluster.pm";

/**
 * Returns a Perl statement that dies unless one of these reliances holds. It runs in the process that
 * acts, so it does not depend on when the host was last checked.
 */
export function renderRefusal(action: string, ...anyOf: readonly RelianceName[]): string {
  const breaks = anyOf.map((name) => renderProbes(RELIANCES[name].probes)).join(" && ");
  const cause = quotePerl(`Cannot ${action} safely: Proxmox VE has changed, and pentad expected `);
  return `if (my $expected = $INC{'${CORE_MODULE}'} && ${breaks}) {
    die ${cause} . "$expected. Fix: ${REMEDY} [proxmox.host-changed]\\n";
}`;
}
