/** What the findings of a service's inspection mean for its verdict. Pure. @module */
import { predates } from "../base/build/build.ts";
import { databaseResource } from "../base/cluster/replicated_database.ts";
import type { ResourceId } from "../base/id.ts";
import { GUEST_ID } from "../base/proxmox/drives.ts";
import { adviseCourse, adviseWholeServer } from "../base/requirements/course.ts";
import { RECORD_DAMAGED } from "../base/requirements/protected_record.ts";
import { FINDING_KINDS, type ServiceFinding } from "../base/requirements/record.ts";
import { firstOf } from "../base/text/first_of.ts";
import { shellWord } from "../base/text/shell_word.ts";
import { PROTECTED_FILE } from "../base/tree_paths.ts";
import type { Gap, HaView } from "../ha/mod.ts";
import type { NodeStatus, Overview, ServiceStatus } from "./view.ts";

type Resources = Pick<HaView, "resources" | "endpoint">;
type Versions = { readonly nodes: readonly Pick<NodeStatus, "version">[] };

/** Maximum number of findings that a reason names. */
const NAMED_MAX = 3;

const UNREADABLE: Gap = {
  cause: "uninspected",
  reason: `${RECORD_DAMAGED}, so no service is inspected`,
  remedy: `find the change with pentad config history ${PROTECTED_FILE}, and undo it`,
  isUnknown: true,
  isSudden: true,
};

/** Says why a database would not be the same on `standby`; null if it would. */
export function findRequirementGap(
  { databases }: Pick<Overview, "databases">,
  id: string,
  standby: string,
): Gap | null {
  const database = databases?.find(({ name }) => id === databaseResource(name));
  if (database?.findings === undefined) return null;
  const waiving = `pentad database waive ${database.name}`;
  return judgeFindings(database.findings, { active: database.writer, standby, waiving });
}

/** The same for any other protected service. */
export function findFootprintGap(
  overview: Pick<Overview, "services" | "services_unreadable"> & Versions,
  id: string,
  standby: string,
  ha?: Resources,
): Gap | null {
  if (overview.services_unreadable && !GUEST_ID.test(id)) return UNREADABLE;
  const service = overview.services?.find(({ members }) => members.includes(id));
  if (service === undefined) return null;
  const { name, findings, inspected_by: [active = null, ...others] } = service;
  const gap = judgeFindings(findings, {
    active,
    standby,
    waiving: `pentad protect ${name} --waive`,
    findWholeServer: () => ha ? recommendServer(overview, ha, service, standby) : null,
  });
  const isExcused = !awaitsInspection(overview) ||
    findings.some(({ key, waived }) => key === "inspection" && waived);
  if (gap !== null || isExcused || [active, ...others].includes(standby)) return gap;
  const reason = `${active === null ? "its host" : standby} has not inspected it yet`;
  return { cause: "uninspected", reason, remedy: "wait a moment", isUnknown: true, isSudden: true };
}

/** Returns null for a whole server, and for the kernel's NFS server, which no container can run. */
function recommendServer(
  { nodes }: Versions,
  { resources, endpoint }: Resources,
  { name, members, directories, inspected_by: [node] }: ServiceStatus,
  standby: string,
): string | null {
  const isNfs = directories.some((path) => path.startsWith("/var/lib/nfs/"));
  if (node === undefined || isNfs || members.includes(`server:${name}`)) return null;
  const address = endpoint(`ip:${name}` as ResourceId) ?? undefined;
  return adviseWholeServer({
    node,
    protectedAs: name,
    hasOtherResources: resources.some(({ id }) => !members.includes(id)),
    options: { address, ...nodes.length > 2 && { standby } },
  });
}

/** False during an upgrade from a version that never inspects. */
export function awaitsInspection({ nodes }: Versions): boolean {
  return !nodes.some(({ version }) => predates(version, "0.3.0"));
}

function judgeFindings(
  findings: readonly ServiceFinding[],
  { active, standby, waiving, findWholeServer }: {
    readonly active: string | null;
    readonly standby: string;
    readonly waiving: string;
    readonly findWholeServer?: () => string | null;
  },
): Gap | null {
  const open = findings.filter(({ kind, node, waived }) =>
    !waived && kind !== "advice" && kind !== "note" &&
    (node === null || node === standby || (kind === "doubt" && node === (active ?? node)))
  ).sort((a, b) => FINDING_KINDS.indexOf(a.kind) - FINDING_KINDS.indexOf(b.kind));
  const [first] = open;
  if (first === undefined) return null;
  if (first.key === "inspection") {
    return { cause: "uninspected", reason: first.what, remedy: first.remedy, isUnknown: true };
  }
  // One hint may point to several places, such as each person's home.
  const isHint = first.kind === "doubt" && first.key[0] === "/" && waiving.endsWith("--waive");
  const alike = isHint ? open.filter(({ key }) => key[0] === "/").slice(0, NAMED_MAX) : [first];
  const waive = `accept that with ${waiving} ${
    alike.map(({ key }) => shellWord(key)).join(" --waive ")
  }`;
  return {
    ...first.kind === "doubt"
      ? { cause: "uninspected", isUnknown: true }
      : { cause: first.kind === "lack" ? "requirement" : "unreplicated" },
    reason: firstOf(open.map(({ what }) => what), NAMED_MAX, "; "),
    remedy: `${adviseCourse(open, findWholeServer?.() ?? null)}; or ${waive}`,
    // The service would run there all the same, so its host may still be drained.
    isSudden: true,
  };
}
