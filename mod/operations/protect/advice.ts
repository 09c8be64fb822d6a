/** Words what a plan or a refusal of `protect` says about all that is lacking. Pure. @module */
import {
  adviseWholeServer,
  callsForWholeServer,
  dropWholeServer,
  mergeRemedies,
  REPEAT_COMMAND,
} from "../../base/requirements/course.ts";
import { awaitsPort } from "../../base/requirements/ports.ts";
import type { Cluster } from "../operation.ts";
import { partsOfService } from "./group/members.ts";
import type { Lack } from "./host_calls.ts";
import { listGaps, type Needs } from "./needs.ts";
import { isServer, type Plan } from "./plan.ts";

/** The lines are stored with the operation, so the others are only counted. */
const LINES_MAX = 40;
const BLIND_SPOT = "it is unknown whether the service would work after a takeover";

/** Returns the lines of a refusal for one host. */
export function describeLacks(lacks: readonly Lack[], node: string): string[] {
  const lines = lacks.map(({ what, remedy, choices = [] }) => {
    const own = dropWholeServer(remedy);
    const placed = own === "" || own.startsWith(REPEAT_COMMAND) ? own : `on ${node}, ${own}`;
    const ways = [placed, ...choices].filter(Boolean).join("; or ");
    return `${node}: ${what}${ways && `; ${ways}`}`;
  });
  return limitLines(lines, `${node}: and`);
}

/** Says what remains once the hosts have what they lack, and whether a whole server is the better way. */
export function describeOutlook(
  { plan, needs }: { readonly plan: Plan; readonly needs: Needs },
  lacks: readonly Lack[],
  cluster: Cluster,
): string[] {
  const gaps = listGaps(needs, plan);
  const lines = limitLines(
    gaps.map(({ what }) => `it will not count as protected yet: ${what}`),
    "and",
  );
  const options = gaps.flatMap(({ remedy }) => / --(data|config) .*/.exec(remedy)?.[0] ?? []);
  if (options.length > 0) {
    lines.push(`if it needs that, add${[...new Set(options)].join("")}; if not, add --waive PATH`);
  }
  const steps = [...lacks.filter(({ choices }) => choices), ...mergeRemedies(gaps)];

  // A container cannot run the kernel's NFS server, nor Proxmox VE.
  const isPossible = !isServer(plan.request) && plan.recipe !== "nfs" &&
    !cluster.status.serves_proxmox;
  if (!isPossible) return lines;
  // A port that has yet to open is only a matter of time.
  if (gaps.some((gap) => gap.kind === "doubt" && !awaitsPort(gap))) {
    return [...lines, `${BLIND_SPOT}, so ${recommendServer(plan, cluster)}`];
  }
  return callsForWholeServer(steps) ? [...lines, recommendServer(plan, cluster)] : lines;
}

/** Returns the way to a whole server from a request that has changed nothing so far. */
export function recommendServer(
  plan: Pick<Plan, "request" | "source" | "before">,
  cluster: Cluster,
): string {
  const { before, source: node } = plan;
  const { address, standby, place, link, interface: routedOn } = (before ?? plan).request;
  const own = before === undefined ? [] : partsOfService(cluster, before.service.resource);
  return adviseWholeServer({
    node,
    protectedAs: before?.service.name ?? null,
    hasOtherResources: cluster.status.resources.some(({ id }) => !own.includes(id)),
    options: {
      address: routedOn ? undefined : address,
      standby: standby === node ? before?.source : standby,
      place,
      link,
    },
  });
}

function limitLines(lines: readonly string[], lead: string): string[] {
  const more = lines.length - LINES_MAX;
  return [...lines.slice(0, LINES_MAX), ...more > 0 ? [`${lead} ${more} more`] : []];
}
