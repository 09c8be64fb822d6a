/** Lists what a cluster runs, by the names that its administrator has given. Pure. @module */
import type { ResourceStatus, StatusDocument } from "../../node/view.ts";
import { groupStatus } from "../group_status.ts";
import { listServices } from "../services/folding.ts";

/** A protected service, a group, or a resource that belongs to neither. */
export interface NamedService {
  readonly name: string;
  /** The resource or group that stands for it. */
  readonly id: string;
  readonly members: readonly ResourceStatus[];
  /** The members' states, summed up. */
  readonly whole: ResourceStatus;
}

type Known = Pick<StatusDocument, "services" | "databases" | "resources" | "groups">;

/** Every resource belongs to exactly one of the services that this returns. */
export function listNamedServices(status: Known): NamedService[] {
  const { resources, groups = [] } = status;
  const unclaimed = new Map(resources.map((each) => [each.id, each]));
  const candidates = [
    ...listServices(status).map(({ name, resource, members }) => ({ name, id: resource, members })),
    ...groups.map(({ id, members }) => ({ name: null, id, members })),
    ...resources.map(({ id }) => ({ name: null, id, members: [id] })),
  ];
  const found = candidates.flatMap(({ name, id, members: ids }) => {
    const members = ids.flatMap((each) => unclaimed.get(each) ?? []);
    for (const each of ids) unclaimed.delete(each);
    return members.length === 0 ? [] : [{ name, id, members }];
  });

  const namesakes = Map.groupBy(found, ({ name, id }) => name ?? shorten(id));
  return found.map(({ name, id, members }) => {
    const isUnique = namesakes.get(shorten(id))?.length === 1;
    return { name: name ?? (isUnique ? shorten(id) : id), id, members, whole: sumUp(id, members) };
  });
}

/** A guest keeps its kind, because a bare number reads like a count. */
function shorten(id: string): string {
  return /:\d+$/.test(id) ? id : id.slice(id.indexOf(":") + 1);
}

function sumUp(id: string, members: readonly ResourceStatus[]): ResourceStatus {
  const [only] = members;
  return only !== undefined && members.length === 1 ? only : groupStatus({ id }, members);
}

/** The host on which a service runs, or last ran; null if it has none, or several. */
export function findHost({ whole, members }: NamedService): string | null {
  return whole.node ?? members.find(({ node }) => node !== null)?.node ?? null;
}

/** True if a service runs and may serve. */
export function isServing({ whole }: NamedService): boolean {
  return whole.state === "started" && whole.standstill === undefined;
}
