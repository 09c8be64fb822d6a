/** What pentad's tree becomes when it takes in the files of pmxcfs. Pure. @module */
import { encodeText, equalBytes } from "../../base/codec/bytes.ts";
import { RESOURCES_FILE } from "../../base/tree_paths.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { guestOf } from "../../config/state/vmid_index.ts";
import { DATACENTER_FILE } from "../../ha/files/datacenter.ts";
import {
  GROUPS_FILE,
  parseSections,
  printSections,
  propertiesOf,
  RULES_FILE,
  type Section,
  withProperties,
  withSection,
} from "../../ha/mod.ts";
import { CONVERTED_FILES, fromProxmox } from "../ha_files/conversion.ts";
import { firewallPath, withoutRules } from "../host/firewall_rules.ts";
import { TREE_KEYS } from "../host/paths.ts";
import { mergeBackupJobs } from "./backup_jobs.ts";
import { isManagerState } from "./manager_state.ts";
import { filtered, guestsIn, isWithin, readerOf, textIn, type Tree } from "./tree.ts";

export const HA_DEFINITIONS: readonly string[] = [RESOURCES_FILE, RULES_FILE, GROUPS_FILE];
const KEY_LISTS: readonly string[] = ["priv/authorized_keys", "priv/known_hosts"];
const STORAGES = TREE_FILES.storages.path;
/** The properties that say where a storage keeps its volumes. */
const LOCATION = ["path", "pool", "vgname", "thinpool", "server", "export", "share", "datastore"];
/** The files of a node that its cluster's authority signs, or that name its host key. */
const IDENTITY: readonly string[] = ["pve-ssl.pem", "pve-ssl.key", "ssh_known_hosts"];

export interface Merge {
  readonly tree: Tree;
  /** Why the files cannot be taken in. */
  readonly conflicts: readonly string[];
  readonly notes: readonly string[];
}

/** Takes in the whole tree of a cluster. pentad's own resources and files stay. */
export function withCluster(pentad: Tree, pmxcfs: Tree): Merge {
  // The conversion knows only the settings in this file, but its comments are the datacenter's notes.
  const own = new Map([...filtered(pmxcfs, (path) => path === DATACENTER_FILE), ...pentad]);
  const { files, notes } = fromProxmox(readerOf(pmxcfs), readerOf(own));
  const tree = new Map([
    // An earlier import may have left a definition on a node that the guest has left since.
    ...filtered(own, (path) => guestOf(path) === null),
    ...filtered(pmxcfs, (path) => !isManagerState(path) && !CONVERTED_FILES.includes(path)),
    ...keyLists(pentad, pmxcfs),
    ...files,
  ]);
  return { tree, conflicts: [], notes };
}

/**
 * Takes in what a single host needs to keep its guests: their definitions, firewalls and HA
 * resources, its storages and backup jobs, and the keys with which its administrators log in.
 */
export function withJoiner(pentad: Tree, node: string, pmxcfs: Tree): Merge {
  const guests = guestsIn(pmxcfs);
  const isIdentity = (path: string) => IDENTITY.some((name) => path === `nodes/${node}/${name}`);
  const isOwn = (path: string) =>
    isWithin(path, `nodes/${node}`) || guests.has(/^firewall\/(\d+)\.fw$/.exec(path)?.[1] ?? "");
  const storages = withStorages(pentad, node, pmxcfs);
  const jobs = mergeBackupJobs(pentad, { node, pmxcfs, shadowed: storages.shadowed });
  const { files, notes } = fromProxmox(readerOf(pmxcfs), readerOf(pentad));
  const tree = new Map([
    ...filtered(pentad, (path) => !isIdentity(path)),
    ...filtered(pmxcfs, (path) => isOwn(path) && !isIdentity(path) && !isManagerState(path)),
    ...inheritFirewall(pentad, node, pmxcfs),
    ...keyLists(dropRootKey(pentad, node), pmxcfs),
    ...storages.tree,
    ...jobs.tree,
    ...filtered(files, (path) => HA_DEFINITIONS.includes(path)),
  ]);
  const taken = guestsIn(pentad);
  const twice = [...guests].filter(([vmid, path]) => {
    // An interrupted join has copied the definition already.
    const [here, there] = [pmxcfs.get(path), pentad.get(path)];
    return taken.has(vmid) && !(here && there && equalBytes(here, there));
  }).map(([vmid]) =>
    `the VMID ${vmid} exists on "${node}" and in the cluster: restore one guest under another ID`
  );
  const note =
    `"${node}" keeps its guests and storages; the cluster's users, pools, notification ` +
    "targets and datacenter settings replace its own, which stay in the backup of its config.db";
  const conflicts = [...twice, ...storages.conflicts, ...namesakes(pentad, node, pmxcfs)];
  return { tree, conflicts, notes: [note, ...jobs.notes, ...notes] };
}

/** Returns the firewall of the host that this one replaces, unless it brings settings of its own. */
function inheritFirewall(pentad: Tree, node: string, pmxcfs: Tree): Tree {
  const path = firewallPath(node);
  const isBlank = /^\s*(\[RULES\]\s*)?$/.test(withoutRules(textIn(pmxcfs, path)));
  return filtered(pentad, (each) => isBlank && each === path);
}

/** Removes the key that Proxmox VE has made for a former host of this name. The new one brings its own. */
function dropRootKey(pentad: Tree, node: string): Tree {
  const lines = textIn(pentad, TREE_KEYS).split("\n");
  const kept = lines.filter((line) => /^ssh-rsa \S+ root@(\S+)$/.exec(line)?.[1] !== node);
  if (kept.length === lines.length) return pentad;
  return new Map(pentad).set(TREE_KEYS, encodeText(kept.join("\n")));
}

/** A host's group or rule must not replace the cluster's, because that would move guests. */
function namesakes(pentad: Tree, node: string, pmxcfs: Tree): readonly string[] {
  return [RULES_FILE, GROUPS_FILE].flatMap((path) => {
    const { sections } = parseSections(textIn(pentad, path));
    const differs = (own: Section) =>
      sections.some((other) =>
        other.id === own.id &&
        [...propertiesOf(own)].some(([key, value]) => propertiesOf(other).get(key) !== value)
      );
    return parseSections(textIn(pmxcfs, path)).sections.filter(differs)
      .map(({ id }) => `"${node}" and the cluster both have "${id}" in ${path}: rename one`);
  });
}

function keyLists(pentad: Tree, pmxcfs: Tree): Tree {
  return new Map(
    KEY_LISTS.flatMap((path) => {
      const [ours, theirs] = [pentad.get(path), pmxcfs.get(path)];
      if (!ours || !theirs) return theirs ? [[path, theirs]] : [];
      const lines = new Set(`${textIn(pmxcfs, path)}\n${textIn(pentad, path)}`.split("\n"));
      lines.delete("");
      return [[path, encodeText([...lines].map((line) => `${line}\n`).join(""))]];
    }),
  );
}

/** Adds the storages that the cluster lacks, for this node alone, with their passwords. */
function withStorages(
  pentad: Tree,
  node: string,
  pmxcfs: Tree,
): Omit<Merge, "notes"> & { readonly shadowed: readonly string[] } {
  const file = parseSections(textIn(pentad, STORAGES));
  const tree = new Map<string, Uint8Array | null>();
  const conflicts: string[] = [];
  const shadowed: string[] = [];
  let { sections } = file;
  for (const own of parseSections(textIn(pmxcfs, STORAGES)).sections) {
    const same = sections.find(({ id }) => id === own.id);
    const nodes = same && propertiesOf(same).get("nodes")?.split(",");
    const secrets = [...pmxcfs].filter(([path]) => isSecretOf(own.id, path));
    if (same === undefined) {
      // Proxmox VE always has the storage `local`, even if the file does not name it.
      sections = withSection(
        sections,
        own.id === "local" ? own : withProperties(own, { nodes: node }),
      );
      for (const [path, data] of secrets) tree.set(path, data);
    } else if (locationOf(same) !== locationOf(own)) {
      shadowed.push(own.id);
      if (!isUsed(own.id, pmxcfs)) continue;
      conflicts.push(`the storage "${own.id}" of "${node}" differs from the cluster's: rename it`);
    } else if (nodes !== undefined && !nodes.includes(node)) {
      const wider = withProperties(same, { nodes: [...nodes, node].join(",") });
      sections = sections.map((each) => each === same ? wider : each);
    } else if (nodes?.length === 1) {
      // An interrupted join may have copied the storage, but not yet its password.
      for (const [path, data] of secrets) if (!pentad.has(path)) tree.set(path, data);
    }
  }
  if (sections !== file.sections) {
    tree.set(STORAGES, encodeText(printSections({ ...file, sections })));
  }
  return { tree, conflicts, shadowed };
}

function locationOf(storage: Section): string {
  return JSON.stringify([storage.type, ...LOCATION.map((key) => propertiesOf(storage).get(key))]);
}

function isSecretOf(storage: string, path: string): boolean {
  return ["storage", "ceph"].some((folder) => path.startsWith(`priv/${folder}/${storage}.`));
}

function isUsed(storage: string, pmxcfs: Tree): boolean {
  return [...guestsIn(pmxcfs).values()].some((path) =>
    textIn(pmxcfs, path).split(/[\s,=]/).some((word) => word.startsWith(`${storage}:`))
  );
}
