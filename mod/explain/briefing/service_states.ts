/** Each service with the state of its resources, as a briefing needs it. Pure. @module */
import type { ResourceStatus } from "../../node/view.ts";
import { type Definitions, listNamedServices, summarizeService } from "../services/names.ts";

export interface ServiceState {
  readonly name: string;
  /** The resource or group that stands for it. */
  readonly id: string;
  /** Its resources, with the disks of a guest. */
  readonly members: readonly ResourceStatus[];
  /** The members' states, summed up. */
  readonly whole: ResourceStatus;
}

export function listServiceStates(status: Definitions): ServiceState[] {
  const byId = new Map(status.resources.map((each) => [each.id, each]));
  return listNamedServices(status).map((service) => {
    const resources = service.members.flatMap((id) => byId.get(id) ?? []);
    const disks = resources.flatMap(({ disks = [] }) => disks)
      .flatMap((name) => byId.get(`disk:${name}`) ?? []);
    return {
      // In a sentence, a guest's bare number would read like a count.
      name: /^\d+$/.test(service.name) ? service.id : service.name,
      id: service.id,
      members: [...resources, ...disks],
      whole: summarizeService(service, { ...status, resources }),
    };
  });
}

/** The host on which a service runs, or last ran; null if it has none, or several. */
export function findHost({ whole, members }: ServiceState): string | null {
  return whole.node ?? members.find(({ node }) => node !== null)?.node ?? null;
}

/** True if a service runs and may serve. */
export function isServing({ whole }: ServiceState): boolean {
  return whole.state === "started" && whole.standstill === undefined;
}
