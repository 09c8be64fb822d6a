/** The part of the way back that takes the guests off pentad's storages. @module */
// deno-lint-ignore-file no-await-in-loop -- these operations share one lock
import { parseVolume, STORAGE_TYPE, volumeAt } from "../../base/volumes/volume.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { findGuestAt, listDrives } from "../../base/proxmox/drives.ts";
import {
  removeReplicatedStorages,
  STORAGES_FILE,
  storagesOf,
} from "../../base/proxmox/storages.ts";
import { DISK_LINKS } from "../../ha/agents/vm/disk_links.ts";
import { openOperations } from "../../operations/journal.ts";
import { PROTECT_LOCK } from "../../operations/protect/plan.ts";
import { refuse } from "./checks.ts";
import type { Host } from "./host.ts";
import { namesOf, type Node, type Step } from "./survey.ts";
import { readerOf, textIn, type Tree } from "./tree.ts";

interface PlainGuests {
  readonly steps: readonly Step[];
  readonly notes: readonly string[];
  readonly risks: readonly string[];
}

/** Plans every move before the first one begins. Throws if a volume would be left without pentad. */
export async function planPlainGuests(tree: Tree, nodes: readonly Node[]): Promise<PlainGuests> {
  const all = listGuests(tree);
  const guests = all.filter(({ volumes }) => volumes.length > 0);
  const host = nodes.find(({ daemon }) => daemon?.isQuorate)?.host;
  const notes = [...storagesOf(textIn(tree, STORAGES_FILE)).values()]
    .filter(({ type }) => type === STORAGE_TYPE).map(({ id }) => `the storage "${id}" is removed`);
  const risks = all.filter(({ isLinked }) => isLinked).map(({ id }) =>
    `${id} has a disk in ${DISK_LINKS}, and cannot start again without pentad`
  );
  if (host === undefined) {
    refuse(
      listVolumes(tree).slice(0, 1).map((each) =>
        `volumes such as ${each} must move to plain storage, for which pentad must run and have a ` +
        "quorum; pentad status says how to get one"
      ),
    );
    return { steps: [], notes, risks };
  }
  if (notes.length + listVolumes(tree).length === 0) return { steps: [], notes, risks };
  refuse(listFaults(tree, namesOf(nodes)));
  const [steps, reasons]: [Step[], string[]] = [[], []];
  for (const { id, node } of guests) {
    try {
      const { plan, mustStop } = await host.unprotect(id, "plan");
      notes.push(`${id}: ${plan.join("; ")}`);
      if (mustStop) risks.push(`${id} is shut down while its volumes move`);
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      reasons.push(`${id}: ${error.problem.why}`);
    }
    const run = () => host.unprotect(id, "run").then(() => `${id} is on plain storage`);
    steps.push({ name: "unprotect", does: `move ${id} to plain storage (${node})`, run });
  }
  refuse(reasons);
  return { steps: [...steps, closeStorages(host)], notes, risks };
}

export function dropStorages(tree: Tree): Tree {
  const text = textIn(tree, STORAGES_FILE);
  const rest = removeReplicatedStorages(text);
  return rest === text ? tree : new Map(tree).set(STORAGES_FILE, encodeText(rest));
}

/** The moves may have taken hours, in which users could create volumes. From here on, they cannot. */
function closeStorages(host: Host): Step {
  const run = async () => {
    const { tree } = await host.readPentad();
    refuse(listVolumes(tree).map((each) => `${each} is still on pentad's storage`));
    const path = STORAGES_FILE;
    await host.writePentad([{ path, before: tree.get(path), after: dropStorages(tree).get(path) }]);
  };
  return { name: "storage", does: "remove pentad's storage, once it is empty", run };
}

function listFaults(tree: Tree, living: readonly string[]): readonly string[] {
  const guests = listGuests(tree).filter(({ volumes }) => volumes.length > 0);
  const attached = guests.flatMap(({ volumes }) => volumes);
  return [
    ...openOperations({ read: readerOf(tree) }).filter(({ locks }) => locks.includes(PROTECT_LOCK))
      .map(({ id }) => `an operation is open: wait with pentad operation show ${id} --follow`),
    ...guests.filter(({ node }) => !living.includes(node)).map(({ id, node, path }) =>
      `${id} is still on "${node}": run mv /etc/pve/${path} ` +
      `/etc/pve/${path.replace(`/${node}/`, `/${living[0]}/`)}`
    ),
    ...listVolumes(tree).filter((each) => !attached.includes(each)).map((each) =>
      `no guest has ${each}: attach it with qm disk rescan, or destroy it with pvesm free ${each}`
    ),
  ];
}

function listGuests(tree: Tree) {
  const existing = listVolumes(tree);
  return [...tree.keys()].flatMap((path) => {
    const guest = findGuestAt(path);
    if (guest === null) return [];
    const sources = listDrives(textIn(tree, path)).map(({ source }) => source);
    const isLinked = sources.some((each) => each.startsWith(`${DISK_LINKS}/`));
    return [{
      ...guest,
      path,
      isLinked,
      volumes: sources.filter((each) => existing.includes(each)),
    }];
  });
}

/** A damaged record counts too. */
function listVolumes(tree: Tree): readonly string[] {
  return [...tree].flatMap(([path, bytes]) => {
    const disk = volumeAt(path);
    if (disk === null || bytes === null) return [];
    const { storage = STORAGE_TYPE, name = disk, remains = null } = parseVolume(bytes) ?? {};
    return remains === null ? [`${storage}:${name}`] : [];
  });
}
