/** `recover_on` of a whole service. Only its resources store it, so `ha set` cannot outdate a record. Pure. @module */
import { predates } from "../../../base/build/build.ts";
import { waitMsOf } from "../../../base/padding.ts";
import { formatMillis } from "../../../base/time.ts";
import { timingOf } from "../../../base/timing.ts";
import { profileOf } from "../../../explain/mod.ts";
import { readPadding } from "../../cluster/padding.ts";
import { usage } from "../../disks/stored.ts";
import { resourceIn, setResource } from "../../files/definitions.ts";
import type { Ground } from "../../operation.ts";
import { isServer, type Plan, type Recovery } from "../plan.ts";
import { partsOfService } from "./members.ts";

/** While a node is older, protected services keep the padding unless it is off for everything. */
const AUTO_PADDING_SINCE = "0.3.0";
const PRICE = "a host that hangs may then run the service until its watchdog fires, " +
  "though it cannot write to the disk";

/** Returns null if the members differ. */
export function readRecovery({ service }: Plan, cluster: Pick<Ground, "files">): Recovery | null {
  const accepts = partsOfService(cluster, service.resource)
    .map((id) => resourceIn(cluster, id)?.get("recover_on") === "storage");
  return !accepts.includes(true) ? "death" : accepts.includes(false) ? null : "storage";
}

export function setRecovery({ service }: Plan, recovery: Recovery, cluster: Ground): void {
  for (const id of partsOfService(cluster, service.resource)) {
    setResource(cluster, id, { recover_on: recovery === "storage" ? recovery : null });
  }
}

/** Returns the plan's line about the choice, if there is one. Throws if the service cannot have it. */
export function describeRecovery(
  { disk, address, service, request }: Plan,
  recovery: Recovery | undefined,
  { files, status }: Ground,
): readonly string[] {
  if (isServer(request)) return [];
  if (disk === null && recovery === "storage") {
    throw usage(`${service.name} has no replicated disk; leave out --recover-on storage`);
  }
  const timing = timingOf(profileOf(status));
  const padding = readPadding(files);
  const hasOldNode = status.nodes.some(({ version }) => predates(version, AUTO_PADDING_SINCE));
  const deathMs = waitMsOf(timing, padding === "off" || (padding === "auto" && !hasOldNode));
  const storageMs = address === null ? timing.leaseMs + timing.slackMs : timing.addressGoneMs;
  if (disk === null || storageMs >= deathMs) {
    return recovery === undefined ? [] : [`its resources get recover_on ${recovery}`];
  }
  const [death, storage] = [deathMs, storageMs].map((ms) => formatMillis(ms));
  const choice = recovery === "storage"
    ? `${storage} instead of ${death}`
    : `${death}, or ${storage} with --recover-on storage`;
  return [`after a power cut, the takeover waits ${choice}; ${PRICE}`];
}
