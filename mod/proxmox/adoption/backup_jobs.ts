/** Carries a joining host's backup jobs into the cluster, or says why it cannot. Pure. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { parseSections, printSections, propertiesOf, type Section } from "../../ha/mod.ts";
import { withProperties, withSection } from "../../ha/mod.ts";
import { guestsIn, textIn, type Tree } from "./tree.ts";

const JOBS = "jobs.cfg";
/** Where Proxmox VE kept backup jobs before version 7.1; they still run. */
const CRON_JOBS = "vzdump.cron";

interface Joiner {
  readonly node: string;
  readonly pmxcfs: Tree;
  /** Its storages whose names mean another place in the cluster. */
  readonly shadowed: readonly string[];
}

/** Returns the files to change, and a sentence about each job. */
export function mergeBackupJobs(
  pentad: Tree,
  joiner: Joiner,
): { readonly tree: Tree; readonly notes: readonly string[] } {
  const file = parseSections(textIn(pentad, JOBS));
  let { sections } = file;
  const notes: string[] = [];
  for (const own of parseSections(textIn(joiner.pmxcfs, JOBS)).sections) {
    const job = confineJob(own, joiner);
    const namesake = sections.find(({ id }) => id === job.id);
    const obstacle = findObstacle(job, namesake, joiner);
    if (obstacle === null && namesake === undefined) sections = withSection(sections, job);
    const scope = propertiesOf(job).has("node") ? `, for guests on "${joiner.node}" only` : "";
    notes.push(
      obstacle === null
        ? `the backup job "${job.id}" is kept${scope}`
        : `the job "${job.id}" is NOT kept, because ${obstacle}: create it again`,
    );
  }
  for (const line of textIn(joiner.pmxcfs, CRON_JOBS).match(/^\d.*vzdump.*/gm) ?? []) {
    notes.push(`the job "${line}" in ${CRON_JOBS} is NOT kept: create it again`);
  }
  const text = printSections({ ...file, sections });
  return { tree: new Map(sections === file.sections ? [] : [[JOBS, encodeText(text)]]), notes };
}

/** Keeps a job from backing up the other hosts' guests, and from pruning their backups. */
function confineJob(job: Section, { node, pmxcfs }: Joiner): Section {
  const properties = propertiesOf(job);
  const pool = properties.get("pool");
  const listed = pool === undefined ? properties.get("vmid") : readPoolMembers(pmxcfs, pool);
  if (listed === undefined) return withProperties(job, { node });
  const guests = guestsIn(pmxcfs);
  const vmid = listed.split(/[\s,;]+/).filter((each) => guests.has(each)).join(",");
  // The host's pools are not copied.
  return withProperties(job, { pool: null, vmid });
}

function readPoolMembers(pmxcfs: Tree, pool: string): string {
  const lines = textIn(pmxcfs, "user.cfg").split("\n");
  const [, , , vmids = ""] = lines.find((line) => line.startsWith(`pool:${pool}:`))?.split(":") ??
    [];
  return vmids;
}

function findObstacle(job: Section, namesake: Section | undefined, joiner: Joiner): string | null {
  const properties = propertiesOf(job);
  const storage = properties.get("storage") ?? "local";
  if (job.type !== "vzdump") return "it is not a backup job";
  if (properties.get("vmid") === "") return "none of its guests exists";
  if (joiner.shadowed.includes(storage)) return `the cluster has another storage "${storage}"`;
  // An interrupted join has copied the job already.
  const isFree = namesake === undefined ||
    [...properties].every(([key, value]) => propertiesOf(namesake).get(key) === value);
  return isFree ? null : "the cluster has another job of that name";
}
