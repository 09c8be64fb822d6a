/**
 * The features that an older build may lack, each with a test for whether a cluster uses it.
 * `pentad version --json` reports their names, and a switch to a build that lacks one in use is
 * refused (`going_back.ts`).
 *
 * A feature belongs here if an older daemon would fail to start, stop protecting something, or
 * decide wrongly without it. Tuning that it merely ignores does not. A name never changes.
 * A feature that has a file of its own is declared with that file, in the table of stored files.
 *
 * @module
 */
import { type Release, RELEASES, SECOND_RELEASE } from "../../base/build/build.ts";
import { DATABASES_FOLDER } from "../../base/cluster/replicated_database.ts";
import { DISKS_FOLDER } from "../../base/cluster/replicated_disk.ts";
import { SCHEDULED_FOLDER } from "../../base/cluster/scheduled_copy.ts";
import { WITNESS_FILE } from "../../base/cluster/witness_home.ts";
import { asksForDirectIo, type Drive, listStartDrives } from "../../base/proxmox/drives.ts";
import { STORAGE_ID } from "../../base/volumes/volume.ts";
import { parseJsonPlaces } from "../../base/text/json_places.ts";
import { readProtectedRecord } from "../../base/requirements/protected_record.ts";
import { RESTORED_SERVER } from "../../base/recovery/verbs.ts";
import { CREATED_SERVER } from "../../base/server/create/verbs.ts";
import { type FeatureWording, findStem, type StoredFile } from "../../base/stored/stored_file.ts";
import { findFirstRelease, STORED_FILES } from "../../base/stored/table.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import {
  OPERATIONS_INDEX,
  PROTECTED_FILE,
  RESOURCES_FILE,
  VOLUMES_FOLDER,
} from "../../base/tree_paths.ts";
import { kindNamed, KINDS, type ResourceKind } from "../../ha/kinds.ts";

/** A section of a file such as `ha/resources.cfg`. */
export interface ConfigSection {
  readonly type: string;
  readonly name: string;
  readonly properties: ReadonlyMap<string, string>;
}

/** What the tests of the features can see of a host and its cluster. */
export interface ClusterFacts {
  /** The timing profile; null on a host that is not a member. */
  readonly profile: string | null;
  /** The text of this host's settings file; empty if there is none. */
  readonly settings: string;
  readonly isWitnessServer: boolean;
  /** True if this host's daemon runs, and has a majority. */
  readonly isQuorate: boolean;
  /** True if this host has a file at the absolute path. */
  hasFile(path: string): boolean;
  /** The machines on this host that have a volume of Proxmox VE open for direct I/O. */
  listDirectMachines(): Promise<readonly string[]>;
  /** The text of a file below /etc/pve; empty if there is none. */
  text(path: string): Promise<string>;
  sections(path: string): Promise<readonly ConfigSection[]>;
  /** The names in a directory below /etc/pve. */
  names(folder: string): Promise<readonly string[]>;
}

/** Something that not every build can do. */
export interface Feature extends FeatureWording {
  /** The first release that has it; needed only for the releases that report no features. */
  readonly since?: Release | undefined;
  /** Names what uses the feature; empty if nothing does. */
  uses(cluster: ClusterFacts): Promise<readonly string[]> | readonly string[];
}

const PAF_AGENT = "/usr/lib/ocf/resource.d/heartbeat/pgsqlms";
const REDIS_AGENT = "/usr/lib/ocf/resource.d/heartbeat/redis";
const FILESYSTEM_AGENT = "/usr/lib/ocf/resource.d/heartbeat/Filesystem";
const LATER_SETTINGS = ["readers", "softdog", "api.read_token", "api.certificate", "api.key"];

export const FEATURES: readonly Feature[] = [
  ...STORED_FILES.tree.flatMap((file) => file.feature ? [featureOfFile(file, file.feature)] : []),
  {
    name: "witness-server",
    what: "the witness server",
    remedy: "give its clusters another witness, then pentad uninstall",
    since: SECOND_RELEASE,
    uses: ({ isWitnessServer }) => isWitnessServer ? ["this host"] : [],
  },
  {
    name: "containers",
    what: "containers",
    remedy: "pentad ha remove",
    since: SECOND_RELEASE,
    uses: sectionsIn(RESOURCES_FILE, ({ type }) => kindNamed(type)?.feature === "containers"),
  },
  {
    name: "cleanup",
    what: "cleanup commands",
    remedy: "pentad ha remove",
    since: SECOND_RELEASE,
    uses: sectionsIn(RESOURCES_FILE, ({ properties }) => properties.has("cleanup")),
  },
  {
    name: "state-enabled",
    what: 'the state "enabled"',
    remedy: "pentad ha start",
    since: SECOND_RELEASE,
    uses: sectionsIn(RESOURCES_FILE, (section) => wordOf(section, "state") === "enabled"),
  },
  {
    name: "node-groups",
    what: "the HA groups of Proxmox VE 8",
    remedy: "replace them with node-affinity rules",
    since: SECOND_RELEASE,
    uses: sectionsIn(RESOURCES_FILE, ({ properties }) => properties.has("group")),
  },
  {
    name: "negative-node-affinity",
    what: "negative node-affinity rules",
    remedy: "list the allowed nodes instead",
    since: SECOND_RELEASE,
    uses: sectionsIn(
      TREE_FILES.rules.path,
      (rule) => rule.type === "node-affinity" && wordOf(rule, "affinity") === "negative",
    ),
  },
  {
    name: "notification-formats",
    what: "webhooks with a format",
    remedy: "pentad notify remove",
    uses: sectionsIn(TREE_FILES.notifications.path, ({ properties }) => properties.has("format")),
  },
  {
    name: "quiet-profile",
    what: "the timing profile",
    remedy: "pentad heartbeat profile fast",
    since: SECOND_RELEASE,
    uses: ({ profile }) => profile === "quiet" ? [profile] : [],
  },
  {
    name: "access-settings",
    what: "settings of this node",
    remedy: "remove them from the settings file",
    since: SECOND_RELEASE,
    uses: ({ settings }) => LATER_SETTINGS.filter((name) => hasSetting(settings, name)),
  },
  {
    name: "settings-comments",
    what: "comments or trailing commas",
    remedy: "remove them",
    since: SECOND_RELEASE,
    uses: ({ settings }) => isLenientJson(settings) ? ["the settings file"] : [],
  },
  {
    // An older daemon would take a copy that may be old for the current one.
    name: "unconfirmed-copies",
    what: "disks that have no confirmed current copy",
    remedy: "pentad disk use NAME --on NODE --accept-loss",
    uses: async (cluster) => [
      ...await recordsIn(cluster, DISKS_FOLDER, ({ unconfirmed }) => unconfirmed === true),
      ...await recordsIn(cluster, SCHEDULED_FOLDER, ({ doubt }) => typeof doubt === "string"),
    ],
  },
  {
    // All writes of an older daemon to such a bucket fail.
    name: "unquoted-etags",
    what: "a witness in a bucket that needs ETags without quotes",
    remedy: "pentad storage witness remove",
    uses: async (cluster) =>
      fieldsOf(await cluster.text(WITNESS_FILE)).unquotedEtag === true ? [WITNESS_FILE] : [],
  },
  {
    name: "built-in-postgresql-agent",
    what: "its own agent for PostgreSQL",
    remedy: "install the package resource-agents-paf",
    uses: (cluster) =>
      cluster.hasFile(PAF_AGENT) ? [] : sectionsIn(RESOURCES_FILE, usesPafAgent)(cluster),
  },
  {
    name: "built-in-database-agents",
    what: "its own agents for MariaDB and Redis",
    remedy: "install the packages resource-agents and bc",
    uses: (cluster) =>
      cluster.hasFile(REDIS_AGENT) ? [] : sectionsIn(RESOURCES_FILE, usesPackagedAgent)(cluster),
  },
  {
    name: "built-in-mounts",
    what: "mounts without the agent Filesystem",
    remedy: "install the package resource-agents",
    uses: (cluster) =>
      cluster.hasFile(FILESYSTEM_AGENT) ? [] : sectionsIn(RESOURCES_FILE, isMount)(cluster),
  },
  {
    // An older daemon would promote an instance that may be old, or start a half-copied one.
    name: "unconfirmed-instances",
    what: "databases that are being compared or copied",
    remedy: "wait until pentad database list shows all instances as current",
    uses: (cluster) => recordsIn(cluster, DATABASES_FOLDER, hasUnconfirmedInstance),
  },
  {
    // An older daemon would let the nodes' settings drift apart, and finds no password for MariaDB.
    name: "shared-database-config",
    what: "databases that share their configuration",
    remedy: "pentad unprotect NAME",
    uses: sectionsIn(RESOURCES_FILE, sharesConfig),
  },
  {
    // An older daemon would replicate between the peer addresses, which may be public.
    name: "database-links",
    what: "databases that replicate over a link of their own",
    remedy: "pentad storage link NETWORK, with the network of the heartbeats",
    uses: (cluster) => recordsIn(cluster, DATABASES_FOLDER, (record) => "addresses" in record),
  },
  {
    // An older daemon would leave them half done, perhaps with HA disarmed.
    name: "operations",
    what: "operations that are still open",
    remedy: "wait for them, or run pentad operation cancel ID",
    async uses(cluster) {
      const { open } = fieldsOf(await cluster.text(OPERATIONS_INDEX));
      return Array.isArray(open) ? open.map(String) : [];
    },
  },
  {
    // A hook may be what directs clients to the resource's node.
    name: "hooks",
    what: "on_start and on_stop commands",
    remedy: 'pentad ha set RESOURCE --on-start "" --on-stop ""',
    uses: sectionsIn(
      RESOURCES_FILE,
      ({ properties }) => properties.has("on_start") || properties.has("on_stop"),
    ),
  },
  {
    name: "address-providers",
    what: "addresses that a provider routes",
    remedy: 'pentad ha set RESOURCE --provider ""',
    uses: sectionsIn(RESOURCES_FILE, ({ properties }) => properties.has("provider")),
  },
  {
    name: "instances",
    what: "resources that run on several nodes",
    remedy: "pentad ha set ID --instances 1",
    uses: sectionsIn(RESOURCES_FILE, (section) => (wordOf(section, "instances") ?? "1") !== "1"),
  },
  {
    name: "protected-compose-projects",
    what: "compose projects that pentad protect has set up",
    remedy: "pentad unprotect NAME",
    uses: sectionsIn(RESOURCES_FILE, ({ properties }) => properties.has("store")),
  },
  {
    // An older daemon would start the old copy of a database, and kill the administrator's server.
    name: "unmanaged-services",
    what: "services that are unmanaged, or whose standby has not been renewed since",
    remedy: "pentad service manage NAME",
    uses: async (cluster) => [
      ...new Set([
        ...readProtectedRecord(await cluster.text(PROTECTED_FILE)).entries.map(Object)
          .flatMap(({ unmanaged, service }) => unmanaged ? [`${service?.name}`] : []),
        ...await recordsIn(
          cluster,
          DATABASES_FOLDER,
          ({ instances }) =>
            Object.values(Object(instances)).some((notes) => Object(notes).isUnmanaged),
        ),
      ]),
    ],
  },
  {
    name: "followers",
    what: "rules with follows",
    remedy: "pentad ha rules remove",
    uses: sectionsIn(TREE_FILES.rules.path, ({ properties }) => properties.has("follows")),
  },
  {
    name: "dependence",
    what: "rules with needs or escalate",
    remedy: "pentad ha rules set RULE --needs 0 --escalate 0",
    uses: sectionsIn(
      TREE_FILES.rules.path,
      ({ properties }) => properties.has("needs") || properties.has("escalate"),
    ),
  },
  {
    // An older daemon refuses the setting, and Proxmox VE would be left without /etc/pve.
    name: "proxmox",
    what: "serving Proxmox VE in place of pmxcfs",
    remedy: "pentad adopt /etc/pve --revert",
    uses: ({ settings }) => hasSetting(settings, "proxmox") ? ["this host"] : [],
  },
  {
    name: "volume-labels",
    what:
      "volumes of templates and linked clones, and volumes whose names were changed or used before",
    remedy: "move them to another storage in Proxmox VE",
    uses: (cluster) => recordsIn(cluster, VOLUMES_FOLDER, (record) => "device" in record),
  },
  {
    // With a majority, an owner releases its data when its daemon stops, or its peer is older.
    name: "sole-owners",
    what: "sole owners, which may have changed their data without a majority",
    remedy: "start pentad on both nodes, and wait until pentad status shows a quorum",
    uses: async (cluster) =>
      cluster.isQuorate ? [] : [
        ...await recordsIn(cluster, DISKS_FOLDER, (record) => "sole" in record),
        ...await recordsIn(cluster, DATABASES_FOLDER, (record) => "sole" in record),
      ],
  },
  {
    name: "in-place-volumes",
    what: "volumes that are protected in place",
    remedy: "pentad unprotect NAME",
    uses: (cluster) => recordsIn(cluster, DISKS_FOLDER, (record) => "inPlace" in record),
  },
  {
    // An older daemon would look for a source in the record, and could neither grow nor remove the server.
    name: "created-servers",
    what: "servers that were made with --create, or restored from a backup",
    remedy: "save their files, then pentad unprotect NAME --remove",
    uses: async (cluster) =>
      readProtectedRecord(await cluster.text(PROTECTED_FILE)).entries.map(Object)
        .flatMap(({ recipe, service }) =>
          [CREATED_SERVER, RESTORED_SERVER].includes(recipe) ? [`${service?.name}`] : []
        ),
  },
  {
    // An older daemon cannot mount such a disk, and the pool cannot be taken away in place.
    name: "snapshots",
    what: "disks with snapshots",
    remedy: "pentad unprotect NAME, or pentad disk discard NAME for a kept copy",
    uses: (cluster) => recordsIn(cluster, DISKS_FOLDER, (record) => "hasPool" in record),
  },
  {
    // When such a volume grows, an older daemon gives it a mapping that does not copy writes.
    name: "direct-io",
    what: "direct I/O for the guests that run on this host",
    remedy: "migrate them to the other host, or stop them",
    uses: (cluster) => cluster.listDirectMachines(),
  },
  {
    // The copies would differ after the next start under an older daemon.
    name: "direct-cache-modes",
    what: "volumes with cache=none, cache=directsync or aio=native",
    remedy: "remove that option from the drive",
    uses: listDirectDrives,
  },
  ...KINDS.filter(({ feature }) => feature === undefined).map(featureOfKind),
];

/** The users of such a feature are the files in its folder, the sections of its file, or the file. */
function featureOfFile(file: StoredFile, wording: FeatureWording): Feature {
  const { path } = file;
  return {
    ...wording,
    since: findFirstRelease(file),
    async uses(cluster) {
      if (path.endsWith("/*")) return await cluster.names(findStem(file));
      if (path.endsWith(".cfg")) return await sectionsIn(path, () => true)(cluster);
      return await cluster.text(path) === "" ? [] : [path];
    },
  };
}

/** An older daemon cannot read a resource of a kind that it lacks, and does not protect it. */
function featureOfKind({ name }: ResourceKind): Feature {
  return {
    name: `kind-${name}`,
    what: `resources of kind ${name}`,
    remedy: "pentad ha remove",
    uses: sectionsIn(RESOURCES_FILE, ({ type }) => type === name),
  };
}

/** The names of the features of a release that reports none itself. */
export function featuresOf(release: Release): readonly string[] {
  const soFar = RELEASES.slice(0, RELEASES.indexOf(release) + 1);
  return FEATURES.filter(({ since }) => since !== undefined && soFar.includes(since))
    .map(({ name }) => name);
}

/** A feature that a cluster uses, and what uses it. */
export interface FeatureUse {
  readonly feature: Feature;
  readonly users: readonly string[];
}

/** Returns those of `features` that the cluster uses. */
export async function usesOf(
  features: readonly Feature[],
  cluster: ClusterFacts,
): Promise<readonly FeatureUse[]> {
  const all = await Promise.all(
    features.map(async (feature) => ({ feature, users: await feature.uses(cluster) })),
  );
  return all.filter(({ users }) => users.length > 0);
}

function sectionsIn(path: string, isUser: (section: ConfigSection) => boolean): Feature["uses"] {
  return async (cluster) =>
    (await cluster.sections(path)).filter(isUser).map(({ type, name }) => `${type}:${name}`);
}

/** The names of those JSON records in `folder` for which `isUser` is true. */
async function recordsIn(
  cluster: ClusterFacts,
  folder: string,
  isUser: (record: Readonly<Record<string, unknown>>) => boolean,
): Promise<readonly string[]> {
  const found = await Promise.all((await cluster.names(folder)).map(async (name) => {
    return isUser(fieldsOf(await cluster.text(`${folder}/${name}`))) ? [name] : [];
  }));
  return found.flat();
}

async function listDirectDrives(cluster: ClusterFacts): Promise<readonly string[]> {
  if ((await cluster.names(VOLUMES_FOLDER)).length === 0) return [];
  const isDirect = (drive: Drive) => STORAGE_ID.test(drive.storage) && asksForDirectIo(drive);
  const users: string[] = [];
  for (const node of await cluster.names("nodes")) {
    const folder = `nodes/${node}/qemu-server`;
    for (const file of await cluster.names(folder)) {
      const drives = listStartDrives(await cluster.text(`${folder}/${file}`)).filter(isDirect);
      users.push(...drives.map(({ key }) => `${key} of vm:${parseInt(file)}`));
    }
  }
  return users;
}

/** The fields of a JSON object; none if the text is not one. */
function fieldsOf(text: string): Readonly<Record<string, unknown>> {
  const parsed = parseJsonPlaces(text);
  return parsed.ok ? Object(parsed.value) : {};
}

function usesPafAgent(section: ConfigSection): boolean {
  return wordOf(section, "agent")?.endsWith("heartbeat:pgsqlms") === true;
}

function usesPackagedAgent(section: ConfigSection): boolean {
  return /heartbeat:(mariadb|redis)$/.test(wordOf(section, "agent") ?? "");
}

function isMount(section: ConfigSection): boolean {
  return /heartbeat:filesystem$/i.test(wordOf(section, "agent") ?? "");
}

function sharesConfig({ properties }: ConfigSection): boolean {
  return /\b(shared_config|credentials_file)=/.test(String(properties.get("params")));
}

function hasUnconfirmedInstance({ basis, instances }: Readonly<Record<string, unknown>>): boolean {
  return basis === "restored" ||
    Object.values(Object(instances)).some((notes) => Object(notes).isPartial === true);
}

function wordOf({ properties }: ConfigSection, key: string): string | undefined {
  return properties.get(key)?.toLowerCase();
}

/** True if the settings file has the key `name`, such as `api.key`. */
function hasSetting(text: string, name: string): boolean {
  return name.split(".").reduce<unknown>((inner, key) => Object(inner)[key], fieldsOf(text)) !==
    undefined;
}

/** True if the text is valid only because comments and trailing commas are accepted. */
function isLenientJson(text: string): boolean {
  try {
    JSON.parse(text.replace(/^\uFEFF/, ""));
    return false;
  } catch {
    return parseJsonPlaces(text).ok;
  }
}
