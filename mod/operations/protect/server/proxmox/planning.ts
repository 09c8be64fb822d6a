/** Chooses the storage, the VMID and the bridge of a server on hosts of Proxmox VE. Pure. @module */
import { isEnabledOn } from "../../../../base/proxmox/storages.ts";
import { INNER_INTERFACE } from "../../../../base/server/boot.ts";
import { IS_HYPERVISOR } from "../../../../base/server/guest.ts";
import type { SourceSurvey } from "../../../../base/server/source/verbs.ts";
import { formatBytes } from "../../../../base/size.ts";
import { STORAGE_TYPE } from "../../../../base/volumes/volume.ts";
import type { Asking } from "../../../calls.ts";
import { membersOf, usage } from "../../../disks/stored.ts";
import type { Cluster } from "../../../operation.ts";
import { isWanted } from "../../group/members.ts";
import { readStorages } from "../../guests/guest.ts";
import type { Lack } from "../../host_calls.ts";
import type { ProtectRequest } from "../../plan.ts";
import { cannotProtect } from "../../recipe.ts";
import { askDataWorker } from "../../task.ts";
import { planBoot } from "../plan.ts";
import type { GuestDetails, GuestServerPlan } from "../plan_types.ts";
import { findDefinition, findFreeVmid } from "./definition.ts";

/** An unprivileged container has no higher user or group ID. */
const ID_MAX = 65_535;
const MEMORY_STEP_MIB = 256;
const DNS_NAME = /^(?=.{1,64}$)[a-z\d]+((-+|\.)[a-z\d]+)*$/i;

/** Returns the storage for the container's root. Throws if the request does not fit such hosts. */
export function chooseStorage(request: ProtectRequest, cluster: Cluster): string {
  const node = cluster.status.node?.name ?? "";
  if (request.source === undefined) throw cannotProtect(`${node} ${IS_HYPERVISOR}`);
  if (request.link !== undefined) {
    throw usage("new volumes use the migration network of datacenter.cfg; leave out --link");
  }

  const pair = request.standby === undefined ? membersOf(cluster) : [node, request.standby];
  const usable = [...readStorages(cluster).values()].filter((each) =>
    each.type === STORAGE_TYPE && pair.every((host) => isEnabledOn(each, host)) &&
    each.content?.includes("rootdir") !== false &&
    [undefined, each.id, each.thinPool].includes(request.place)
  );
  const storage = usable.find(({ id }) => id === STORAGE_TYPE) ?? usable[0];
  if (storage !== undefined) return storage.id;
  const where = request.place === undefined ? "" : ` in ${request.place}`;
  throw cannotProtect(
    `${pair.join(" and ")} have no storage of the type ${STORAGE_TYPE} for containers${where}; ` +
      `see pvesm status, and add one with pvesm add ${STORAGE_TYPE}`,
  );
}

/** Returns the container that a source would become. The survey is untrusted. */
export function* planGuest(
  { request, survey, storage }: { request: ProtectRequest; survey: SourceSurvey; storage: string },
  cluster: Cluster,
): Asking<GuestDetails> {
  const { network, highestId, hostname, memoryBytes } = survey;
  if (highestId > ID_MAX && !request.privileged) {
    throw cannotProtect(
      `files belong to the ID ${highestId}, and an unprivileged container has none above ${ID_MAX}; ` +
        `change their owners (find / -uid +${ID_MAX} -o -gid +${ID_MAX}), or use --privileged`,
    );
  }
  if (!INNER_INTERFACE.test(network.interface)) {
    throw cannotProtect(`a container cannot have the interface "${network.interface}"; rename it`);
  }

  const [address = ""] = (network.addresses[0] ?? "").split("/");
  const bridge = yield* askDataWorker("find-bridge", { address });
  if (bridge === null) {
    throw cannotProtect(
      `no bridge of this host is in the subnet of ${address}; on both hosts, give a bridge or ` +
        "one of its VLANs an address there",
    );
  }

  const vmid = findFreeVmid(cluster);
  return {
    vmid,
    storage,
    volume: `vm-${vmid}-disk-0`,
    bridge,
    hostname: DNS_NAME.test(hostname) ? hostname : `CT${vmid}`,
    memoryMib: MEMORY_STEP_MIB * Math.max(1, Math.ceil(memoryBytes / 1024 ** 2 / MEMORY_STEP_MIB)),
    devices: survey.optionalDevices,
  };
}

/** Returns what this host lacks for the container. A copy that filled the pool would halt every guest. */
export function* checkGuestHost(plan: GuestServerPlan): Asking<Lack[]> {
  const { details: { guest }, extraBytes: bytes = 0 } = plan.service;
  const { storage, bridge } = guest;
  const { address } = planBoot(plan);
  const lacks = [];

  if ((yield* askDataWorker("find-bridge", { address })) !== bridge) {
    const what = `${bridge} does not lead to the subnet of ${address}`;
    lacks.push({ what, remedy: `give it the network configuration of ${plan.source}` });
  }
  const room = yield* askDataWorker("measure-storage", { storage });
  if (room < bytes && plan.attempt?.keptSize === undefined) {
    const what = `"${storage}" has room for only ${formatBytes(room)} of ${formatBytes(bytes)}`;
    lacks.push({ what, remedy: "make room in its pool" });
  }
  return lacks;
}

/** Returns the plan of the way back, which stays on the host that has the container now. */
export function planGuestReturn(plan: GuestServerPlan, cluster: Cluster): GuestServerPlan {
  const source = findDefinition(plan, cluster)?.node ?? plan.source;
  const standby = source === plan.standby ? plan.source : plan.standby;
  const started = [plan.service.resource].filter((id) => isWanted(cluster, id));
  return { ...plan, service: { ...plan.service, notes: [] }, source, standby, started };
}
