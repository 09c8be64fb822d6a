/**
 * Two hosts that run nginx, as far as `protect` can tell, and a manager that does what is defined.
 * They refuse what would lose data or run the service twice. `tests/daemon/protect` runs the real
 * scripts, and `tests/lab/protect` the real everything.
 */
import { diskPath } from "../../../mod/base/cluster/replicated_disk.ts";
import {
  describeNeeds,
  type HostView,
  listShortfalls,
  needPackage,
} from "../../../mod/base/requirements/compare.ts";
import type { VolumeFinding } from "../../../mod/base/replication/in_place.ts";
import type { InspectorQuestions } from "../../../mod/base/requirements/inspector_calls.ts";
import { parseSections, propertiesOf, RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { idOf } from "../../../mod/operations/files/resource_edits.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import {
  type DiskCopy,
  RESULT_PREFIX,
  type TreeMeasures,
  type WorkerCall,
} from "../../../mod/base/shell/data_verbs.ts";
import type { HostCommand, Script } from "../../../mod/operations/protect/host_calls.ts";
import { TRY_AGAIN } from "../../../mod/operations/protect/task.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { BARE_HOST } from "../../base/requirements/bare_host.ts";
import { NO_TRAFFIC, parseSockets } from "../../base/requirements/sockets.ts";
import { diskOn, putDisk } from "../disks/world.ts";

export const REQUEST = { service: "nginx", data: ["/var/www"], address: "192.0.2.10/24" } as const;

export interface FakeHost {
  isEnabled: boolean;
  isActive: boolean;
  hasVolume: boolean;
  /** The content of each directory, by path. */
  directories: Record<string, string>;
  /** Replaces the output of each script that contains the key. */
  outputs: Record<string, string>;
  /** By package. */
  versions: Record<string, string>;
  /** The ID of each user. */
  users: Record<string, string>;
}

export interface World {
  readonly hosts: Readonly<Record<string, FakeHost>>;
  /** The content of each directory on the replicated disk; null before it has a file system. */
  disk: Record<string, string> | null;
  /** A resource that fails everywhere, and a job whose name contains this, which fails. */
  failing: string | null;
  /** What must never happen. */
  readonly wrongs: string[];
}

const WORLDS = new WeakMap<FakeNode, World>();
const PROTECTED = {
  code: "ha.protected",
  cause: "",
  reason: "nodeB is ready",
  remedy: "",
  service: "group:nginx",
  takeover_node: "nodeB",
  outage_s: 60,
} as const;
const UNIT = `Id=nginx.service
LoadState=loaded
FragmentPath=/lib/systemd/system/nginx.service
ExecStart={ path=/usr/sbin/nginx ; argv[]=/usr/sbin/nginx ; ignore_errors=no }
`;

export function worldOf(node: FakeNode): World {
  const world = WORLDS.get(node);
  if (world === undefined) throw new Error("This node has no hosts");
  return world;
}

export function withHosts(node: FakeNode): World {
  const host = (name: string): FakeHost => ({
    isEnabled: true,
    isActive: true,
    hasVolume: false,
    directories: {
      "/etc/nginx": `settings of ${name}`,
      "/var/www": `site of ${name}`,
      "/srv/uploads": `uploads of ${name}`,
    },
    outputs: {},
    versions: { nginx: "1.22.1-9" },
    users: { "www-data": "33" },
  });
  const hosts = { nodeA: host("nodeA"), nodeB: host("nodeB") };
  const world: World = { hosts, disk: null, failing: null, wrongs: [] };
  WORLDS.set(node, world);
  const hostOf = ({ env }: Pick<Script, "env">) =>
    (env?.HOSTNAME ?? node.stamp().node) === "nodeB" ? hosts.nodeB : hosts.nodeA;
  node.lookAtHost = (script) =>
    Promise.resolve({ code: 0, out: answer(hostOf(script), script), err: "" });
  node.askInspector = (question) =>
    Promise.resolve(
      Reflect.apply(playInspector(hostOf(Object(question)))[question.name], null, question.args),
    );
  node.runOnHost = (job) => {
    const isFailing = world.failing !== null && job.name === `nginx: ${world.failing}`;
    const code = isFailing ? 1 : run(node, hostOf(job), job);
    return Promise.resolve({ code, err: code === 0 ? "" : "No space left on device" });
  };
  const nodes = node.document.nodes.map((each) => ({ ...each, version: "0.3.0" }));
  node.document = { ...node.document, nodes, resources: [] };
  return world;
}

export const OWN_VOLUME: VolumeFinding = {
  path: "/var/www",
  usedBytes: 1024 ** 3,
  freeBytes: 99 * 1024 ** 3,
  topEntries: 3,
  volume: {
    path: "/var/www",
    device: "/dev/sdb",
    bytes: 100 * 1024 ** 3,
    sectorBytes: 512,
    type: "xfs",
    uuid: "01234567-89ab-cdef-0123-456789abcdef",
    unit: "var-www.mount",
    entry: { source: "LABEL=www", options: "defaults,noatime,nofail", pass: 0 },
    token: "0123",
  },
};

/** The same, with the site of nodeA on a volume of its own. */
export function withOwnVolume(node: FakeNode): World {
  const world = withHosts(node);
  const outputs = { "inspect-volumes": JSON.stringify(OWN_VOLUME) };
  Object.assign(world.hosts.nodeA ?? {}, { outputs, hasVolume: true });
  const nodes = node.document.nodes.map((each) => ({ ...each, version: "0.4.0" }));
  node.document = { ...node.document, nodes };
  return world;
}

/** The same for a single fake daemon, which becomes each node that an operation is handed to. */
export function withHostsInTurn(node: FakeNode): void {
  withHosts(node);
  const change = node.change.bind(node);
  node.change = async (ask) => {
    const outcome = await change(ask);
    const [open] = openOperations(node);
    const owner = open && { name: open.node, id: 0, boot: open.boot };
    node.document = { ...node.document, node: owner ?? node.document.node };
    return outcome;
  };
}

/** It finds no more than the package. The comparison is the real one. */
function playInspector({ versions, users, outputs, directories }: FakeHost): InspectorQuestions {
  const view: HostView = {
    ...BARE_HOST,
    findVersion: (name) => versions[name] ?? null,
    findAccount(type, wanted) {
      const [name, id = ""] = Object.entries(users).find((each) => each.includes(wanted)) ?? [];
      const details = { groups: "", group: "www", home: "/var/www", shell: "/bin/false" };
      return type === "user" && name ? { kind: "account", type, name, id, ...details } : null;
    },
  };
  return {
    survey({ needs, units }, observed) {
      const requirements = describeNeeds([...needs, needPackage("nginx")], view);
      return { requirements, observed, candidates: [], isolable: units, disk: null };
    },
    check: (requirements, source) => listShortfalls(requirements, view, source),
    packItems: (items) => JSON.stringify(items.map((path) => [path, directories[path]])),
    installItems(archive) {
      Object.assign(directories, Object.fromEntries(JSON.parse(archive)));
      return null;
    },
    listCompanions: () => [],
    listBusyJobs: () => [],
    readTraffic: () => ({ ...NO_TRAFFIC, sockets: parseSockets(outputs.sockets ?? "") }),
    reviewJobs: (_owner, added) => ({
      faults: added.includes("gone.timer") ? ["systemd cannot load gone.timer"] : [],
      strays: [],
    }),
  };
}

const TREE: TreeMeasures = {
  bytes: 4_096_000,
  files: 100,
  busyBytes: 0,
  copyMs: 0,
  owners: ["user 33"],
  flaggedFiles: 0,
  firstFlagged: null,
  misfits: [],
  firstEncrypted: null,
};

function answerVerb({ directories, outputs }: FakeHost, { verb, request }: WorkerCall): string {
  if (verb === "measure-trees") {
    const tree = { ...TREE, ...JSON.parse(outputs[verb] ?? "{}") };
    return JSON.stringify(request.paths.map(() => tree));
  }
  if (verb !== "resolve-directories" || verb in outputs) return `[${outputs[verb] ?? ""}]`;
  return JSON.stringify(request.paths.map((path) => ({ real: path in directories ? path : null })));
}

function answer(host: FakeHost, command: HostCommand): string {
  if ("verb" in command) return RESULT_PREFIX + answerVerb(host, command);
  const { script, args } = command;
  const given = Object.keys(host.outputs).find((key) => script.includes(key));
  if (given !== undefined) return host.outputs[given] ?? "";
  const active = `ActiveState=${host.isActive ? "active" : "inactive"}`;
  const lines = (line: (arg: string) => string) => args.map((arg) => `${line(arg)}\n`).join("");
  const file = `UnitFileState=${host.isEnabled ? "enabled" : "disabled"}`;
  if (script.includes("os-release")) return "ID=debian\n";
  if (script.startsWith("systemctl show")) return UNIT + active;
  if (script.includes("UnitFileState")) {
    return lines((unit) => `${unit} LoadState=loaded ${file} ${active}`);
  }
  if (script.includes("findmnt")) {
    const content = host.directories[args[0] as string];
    return content === undefined ? "" : `exists\n${content === "" ? "empty\n" : ""}`;
  }
  if (script.includes('[ ! -d "$')) return lines((path) => path in host.directories ? path : "");
  if (script.startsWith("df ")) return "Used\n5000000 1000000000 200 65536\n";
  return "";
}

/** Returns the exit status. */
function run(node: FakeNode, host: FakeHost, command: HostCommand): number {
  if ("script" in command) {
    if (command.script.includes("systemctl") && command.args.length > 0) {
      switchUnit(node, host, command);
    }
    return 0;
  }
  const { verb, request } = command;
  const world = worldOf(node);
  const { directories } = host;
  const move = (from: string, to: string) => {
    directories[to] = directories[from] ?? "";
    delete directories[from];
  };
  if (verb === "copy-to-disk" || verb === "stage-from-disk") {
    if (!runs(node, "ocf:nginx-files") || host !== world.hosts.nodeA) return TRY_AGAIN;
    copy(node, host, verb, request);
  } else if (verb === "format-disk") {
    if (!runs(node, "disk:nginx")) return TRY_AGAIN;
    if (Object.keys(world.disk ?? {}).length > 0) world.wrongs.push("files were formatted");
    world.disk = {};
  } else if (verb === "set-aside") {
    if (host.isActive || (host === world.hosts.nodeA && runs(node, "systemd:nginx"))) {
      world.wrongs.push("a running service lost its directory");
    }
    for (const { path, kept: original } of request.originals) {
      if (!(original in directories)) move(path, original);
    }
  } else if (verb === "take-volume") {
    if (host.isActive) world.wrongs.push("a running service lost its volume");
    world.disk ??= { "var/www": directories["/var/www"] ?? "" };
    delete directories["/var/www"];
  } else if (verb === "return-volume") {
    if (diskOn(node, "nginx") !== null) world.wrongs.push("it was mounted behind DRBD's back");
    directories["/var/www"] ??= world.disk?.["var/www"] ?? "";
    world.disk = null;
  } else if (verb === "put-back") {
    for (const { path, kept: original } of request.originals) {
      if (original in directories) move(original, path);
    }
  } else if (verb === "drop-copies") {
    for (const place of request.places) delete world.disk?.[place];
  } else if (verb === "keep-disk") {
    directories.kept = world.disk?.["var/www"] + (runs(node, "systemd:nginx") ? " (torn)" : "");
  } else if (verb === "drop-kept-disk") {
    delete directories.kept;
  } else if (verb === "drop-staged") {
    for (const path of request.paths) delete directories[`${path}.pentad-copy`];
  } else if (verb === "use-staged") {
    for (const path of request.paths.filter((each) => `${each}.pentad-copy` in directories)) {
      move(`${path}.pentad-copy`, path);
    }
  } else if (verb === "delete-volume") {
    host.hasVolume = false;
    if (Object.values(world.hosts).every(({ hasVolume }) => !hasVolume)) world.disk = null;
  }
  return 0;
}

/** A copy of a service that runs is torn. */
function copy(node: FakeNode, host: FakeHost, verb: string, { directories }: DiskCopy): void {
  const disk = worldOf(node).disk ?? {};
  const state = host.isActive || runs(node, "systemd:nginx") ? " (torn)" : "";
  for (const { path, place } of directories) {
    if (verb === "copy-to-disk") disk[place] = host.directories[path] + state;
    else host.directories[`${path}.pentad-copy`] = disk[place] + state;
  }
}

function switchUnit(node: FakeNode, host: FakeHost, { script, args }: Script): void {
  const isLeaving = script.includes("disable");
  if (isLeaving || args.includes("enable")) host.isEnabled = !isLeaving;
  if (isLeaving || args.includes("start")) host.isActive = !isLeaving;
  if (isLeaving) return;
  const { wrongs } = worldOf(node);
  const isIgnored = node.text(RESOURCES_FILE).includes("state ignored") &&
    !runs(node, "systemd:nginx");
  if (!isIgnored && node.document.resources.some(({ id }) => id === "systemd:nginx")) {
    wrongs.push("the unit was started next to its resource");
  }
  const isMounted = host === worldOf(node).hosts.nodeA && runs(node, "ocf:nginx-var-www");
  if (!isMounted && !("/var/www" in host.directories)) {
    wrongs.push("the unit was started without its data");
  }
}

function runs(node: FakeNode, id: string): boolean {
  return node.document.resources.some((each) => each.id === id && each.state === "started");
}

/** Sets up the copies of a new disk, and puts each resource into its wanted state on nodeA. */
export function manage(node: FakeNode): void {
  const world = worldOf(node);
  const hosts = Object.values(world.hosts);
  if (node.read(diskPath("nginx")) !== null && diskOn(node, "nginx")?.isNew) {
    putDisk(node, { isNew: false, current: ["nodeA", "nodeB"], at: 1 }, "nginx");
    for (const host of hosts) host.hasVolume = true;
  }
  const resources = parseSections(node.text(RESOURCES_FILE)).sections.map((section) => {
    const [id, wanted] = [idOf(section), propertiesOf(section).get("state") ?? "started"];
    const state = wanted === "started" && id === world.failing ? "error" : wanted;
    return { id, state, wanted, node: "nodeA", reason: "", detail: "", protection: PROTECTED };
  });
  node.document = { ...node.document, resources };
  if (!runs(node, "systemd:nginx")) return;
  if (hosts.some(({ isActive, isEnabled }) => isActive || isEnabled)) {
    world.wrongs.push("systemd can start the unit next to its resource");
  }
  if (world.disk?.["var/www"]?.includes("torn") !== false) world.wrongs.push("the data is torn");
  const uploads = runs(node, "ocf:nginx-srv-uploads")
    ? world.disk?.["srv/uploads"]
    : world.hosts.nodeA?.directories["/srv/uploads"];
  if (uploads !== "uploads of nodeA") world.wrongs.push("it runs without its uploads");
}
