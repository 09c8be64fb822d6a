/** Every command, sorted by whether and how it changes a cluster. */
import assert from "node:assert/strict";
import { Client } from "../../../mod/cli/client/client.ts";
import { putLogins } from "../../api/console/world.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import {
  diskOn,
  putDisk,
  settingUp,
  showDisk,
  showResource,
} from "../../operations/disks/world.ts";
import { withBackups } from "../../operations/backups/world.ts";
import { rememberSimulations, threeNodes } from "../../operations/drills/victim.ts";
import { withFenceDevices } from "../../operations/interrupted/cluster.ts";
import { SHOP } from "../../operations/interrupted/databases.ts";
import { setMode, setNode } from "../../operations/interrupted/manager.ts";
import { ROWS } from "../../operations/interrupted/rows.ts";
import { withHostsInTurn } from "../../operations/protect/world.ts";
import { withHostInTurn } from "../../operations/update/world.ts";
import { done, type World } from "../world.ts";

/** One use of a command, which must succeed. */
export interface Change {
  readonly command: string;
  /** Its arguments, separated by spaces. */
  readonly words: string;
  readonly when?: string;
  /** Sets up the cluster. If it returns a string, that is the command's last argument. */
  prepare?(node: FakeNode, world: World): unknown;
  /** Plays the nodes' workers. */
  react?(node: FakeNode): void;
  /** True if it needs real files or programs, which `prepare` puts in the world's directory. */
  readonly needsProcess?: boolean;
}

type Setting = Omit<Change, "command" | "words">;

function use(command: string, words = "", setting: Setting = {}): Change {
  return { command, words, ...setting };
}

/** Uses the cluster of that operation's first row in the table of interrupted operations. */
function like(kind: string): Setting {
  const { prepare, react } = ROWS.find((row) => row.kind === kind) ?? assert.fail(kind);
  return { prepare: (node) => prepare?.(node), react: (node) => react?.(node) };
}

/** A command that has the name of its operation. */
function operation(kind: string, words: string, more: Setting = {}): Change {
  return use(kind, words, { ...like(kind), ...more });
}

/** Sets up the cluster with other commands. */
function after(...commands: readonly string[]): Setting {
  return {
    async prepare(_, { cli }) {
      for (const each of commands) done(await cli(each.split(" ")));
    },
  };
}

const WEB = after("ha add exec:web --command httpd");
const RULE = "ha rules add node-affinity home --resources exec:web --nodes nodeA";
const WITH_RULE = after("ha add exec:web --command httpd", RULE);
const WITH_TARGET = after("notify set log script command=true");
const WITH_LOGIN = { prepare: (node: FakeNode) => putLogins(node, { alice: "view" }) };
const WITH_DEVICES = { prepare: withFenceDevices };
const SNAPSHOT = { id: 2, name: null, taken_at: "", origin: "request", pinned: false } as const;
const WITH_SNAPSHOT = {
  prepare: (node: FakeNode) => node.changeSnapshots = () => Promise.resolve(SNAPSHOT),
};

/** Otherwise the command would try to connect to them. */
function withoutAddresses(node: FakeNode): void {
  const described = node.describe();
  node.describe = () => ({ ...described, nodes: [] });
}

function withFailedResource(node: FakeNode): void {
  node.put("ha/resources.cfg", "exec: web\n\tcommand httpd\n");
  const resources = node.document.resources.map((each) => ({ ...each, state: "error" }));
  node.document = { ...node.document, resources };
}

async function withOpenOperation(_: FakeNode, { socket }: World): Promise<string> {
  const client = new Client({ kind: "socket", path: socket }, () => {});
  return (await client.change<{ id: string }>("POST", "/v1/databases", { json: SHOP })).id;
}

function withProxmoxFiles(_: FakeNode, { directory }: World): string {
  const folder = `${directory}/pve`;
  for (const each of ["ha", "nodes/nodeA/qemu-server"]) {
    Deno.mkdirSync(`${folder}/${each}`, { recursive: true });
  }
  Deno.writeTextFileSync(`${folder}/ha/resources.cfg`, "vm: 100\n");
  Deno.writeTextFileSync(`${folder}/nodes/nodeA/qemu-server/100.conf`, "memory: 512\n");
  return folder;
}

function withClusterFile(_: FakeNode, { directory }: World): string {
  const file = `${directory}/cluster.yaml`;
  Deno.writeTextFileSync(
    file,
    "disks:\n  data: {size: 1G}\nresources:\n  exec:web: {command: httpd}\n",
  );
  return file;
}

function withDrbd(node: FakeNode, world: World): void {
  like("disk adopt").prepare?.(node, world);
  const hosts = ["nodeA", "nodeB"].map((name, at) =>
    `<host name="${name}"><volume vnr="0"><device minor="0">/dev/drbd0</device>` +
    "<disk>/dev/sdb</disk><meta-disk>internal</meta-disk></volume>" +
    `<address family="ipv4" port="7788">192.0.2.${at + 1}</address></host>`
  );
  const outputs = {
    drbdadm: `<resource name="data" conf-file-line="/etc/drbd.d/data.res:1">${
      hosts.join("")
    }</resource>`,
    drbdsetup: "data disk:UpToDate peer-disk:UpToDate",
  };
  for (const [program, output] of Object.entries(outputs)) {
    const script = `#!/bin/sh\necho '${output}'\n`;
    Deno.writeTextFileSync(`${world.directory}/${program}`, script, { mode: 0o755 });
  }
}

/** Lets the nodes finish whatever copying or comparing has been asked of them. */
function finishing(node: FakeNode): void {
  const { nodes, current, comparison } = diskOn(node) ?? assert.fail("no disk");
  if (current.length < nodes.length) putDisk(node, { current: nodes, overwritten: [] });
  if (comparison?.ended === null) {
    putDisk(node, { comparison: { ...comparison, ended: Date.now() } });
  }
  showDisk(node, { nodes, current: nodes });
}

function drill(kind: string): Change {
  return operation(`drill ${kind}`, "nodeC --yes", {
    prepare(node) {
      threeNodes(node, "nodeC");
      rememberSimulations(node);
    },
  });
}

export const CHANGES: readonly Change[] = [
  use("init", "prod"),
  // With a host instead of a ticket, it works over SSH.
  use("join", "--ticket good"),
  use("join ticket new"),
  use("join ticket revoke", "00112233"),
  use("leave"),
  use("ups", "ONBATT"),
  use("notify set", "log script command=true"),
  use("notify remove", "log", WITH_TARGET),
  use("notify test", "log", WITH_TARGET),
  use("console enable", "--listen peer", { prepare: withoutAddresses }),
  use("console disable"),
  use("console login add", "alice"),
  use("console login set", "alice --changes", WITH_LOGIN),
  use("console login revoke", "alice", WITH_LOGIN),
  use("console login remove", "alice", WITH_LOGIN),
  use("node maintenance", "nodeB on"),
  operation("node drain", "nodeB"),
  operation("update", "--yes --reboot never", { prepare: withHostInTurn }),
  use("node drain", "nodeB --reboot", like("node drain --reboot")),
  use("node drain", "--all --reboot", like("node drain --reboot")),
  use("node confirm-dead", "nodeB --yes", {
    prepare: (node) => setNode(node, "nodeB", { state: "down" }),
  }),
  use("node fence-device add", "nodeB --agent fence_apc ip=192.0.2.9"),
  use("node fence-device set", "pdu1 --level 3", WITH_DEVICES),
  use("node fence-device remove", "pdu1", WITH_DEVICES),
  operation("node fence-device test", "nodeB --yes"),
  operation("heartbeat profile", "standard"),
  use("config set", "note text"),
  use("config rm", "note", after("config set note text")),
  use("config mkdir", "folder"),
  use("config undo", "7"),
  use("config backup"),
  use("config restore", "/backup.db --yes"),
  use("config member add"),
  use("config member promote", "nodeB"),
  use("config member remove", "nodeB"),
  use("config transfer", "nodeB"),
  use("config force-single", "--accept-risk=data-loss", {
    prepare: (node) => void (node.document.quorate = false),
  }),
  use("ha add", "exec:new --command httpd"),
  use(
    "ha add",
    "group:all --members exec:a,exec:b",
    after("ha add exec:a --command a", "ha add exec:b --command b"),
  ),
  use("ha set", "exec:web --command nginx", WEB),
  use("ha set", "exec:web --command nginx", { when: "it has failed", prepare: withFailedResource }),
  use("ha set", "group:app --state stopped", like("ha remove")),
  use("ha remove", "exec:web", WEB),
  operation("ha remove", "group:app"),
  use("ha start", "exec:web", after("ha add exec:web --command httpd --state stopped")),
  use("ha stop", "exec:web", WEB),
  use("ha relocate", "exec:web nodeB", WEB),
  use("ha migrate", "exec:web nodeB", WEB),
  operation("ha restart", "group:app"),
  use("ha reload", "group:app", like("ha restart")),
  operation("ha switchover", "ocf:shop"),
  operation("ha update", "shop"),
  use("move", "web nodeA", WEB),
  use("ha disarm"),
  use("ha arm", "", { prepare: (node) => setMode(node, "disarmed") }),
  use("ha rules add", RULE.replace("ha rules add ", ""), WEB),
  use("ha rules set", "home --nodes nodeB", WITH_RULE),
  use("ha rules remove", "home", WITH_RULE),
  operation("ha check add", "tcp port --address 127.0.0.1:80 --resources exec:web"),
  operation("ha check set", "uplink --fall 3"),
  operation("ha check remove", "uplink"),
  use("ha-manager remove", "exec:web", WEB),
  use("operation cancel", "", { prepare: withOpenOperation }),
  operation("database add", "shop --agent heartbeat:redis --on nodeA,nodeB --address 10.0.0.5/24"),
  operation("database use", "shop --on nodeB --accept-loss"),
  operation("database overwrite", "shop --on nodeB --accept-loss"),
  operation("database compare", "shop --repair"),
  operation("database waive", "shop unlogged:cache"),
  operation("database remove", "shop"),
  // A generated password takes a second request, which `status` asks for if it is missed.
  operation("backup set", "nginx --repository /mnt/backup --without-standby", {
    prepare(node) {
      withBackups(node, { isPasswordUnseen: false });
      setNode(node, "nodeB", { state: "down" });
    },
  }),
  operation("backup run", "nginx"),
  operation("backup trial", "nginx"),
  operation("backup unset", "nginx"),
  operation("job run", "certbot"),
  operation("job remove", "certbot.timer"),
  operation("snapshot set", "nginx --daily 30"),
  use("snapshot take", "nginx --name before-upgrade", WITH_SNAPSHOT),
  use("snapshot remove", "nginx before-upgrade", WITH_SNAPSHOT),
  operation("protect", "nginx --data /var/www --yes", { prepare: withHostsInTurn }),
  operation("unprotect", "nginx --yes"),
  operation("service fetch", "nodeB /etc/nginx --yes", {
    prepare(node, world) {
      withHostsInTurn(node);
      like("service fetch").prepare?.(node, world);
    },
  }),
  operation("restore", "nginx --to before-upgrade --yes"),
  use("restore", "nginx --to 1 /var/www/index.html --yes", like("restore paths")),
  use("restore", "nginx --to 1 --as old", like("restore copy")),
  operation("service unmanage", "nginx"),
  operation("service manage", "nginx", {
    prepare(node, world) {
      like("service manage").prepare?.(node, world);
      setNode(node, "nodeB", { state: "down" });
    },
  }),
  operation("disk add", "data --size 1G"),
  use("disk add", "data --from /srv/data --every 15m", {
    react: ROWS.find(({ variant }) => variant === "scheduled")?.react ?? assert.fail(),
  }),
  use("disk adopt", "data", {
    prepare: withDrbd,
    react: (node) => showResource(node, "started"),
    needsProcess: true,
  }),
  operation("disk grow", "data +1G"),
  operation("disk move", "data --from nodeB --to nodeC", { react: finishing }),
  operation("disk replace", "data --on nodeB", { react: finishing }),
  operation("storage link", "10.1.0.0/24 data"),
  operation("disk tune", "data --min-rate 20M"),
  operation("disk verify", "data", { react: finishing }),
  operation("disk use", "data --on nodeB --accept-loss"),
  operation("disk recreate", "data --accept-loss"),
  operation("disk remove", "data"),
  operation("disk discard", "data", {
    prepare(node, world) {
      withHostsInTurn(node);
      return like("disk discard").prepare?.(node, world);
    },
  }),
  use("storage format", "/dev/sdb --commit"),
  use("storage witness set", "/dev/sdb"),
  use("witness set", "/dev/sdb"),
  use("storage witness remove"),
  use("import", "--apply", { prepare: withProxmoxFiles }),
  use("apply", "", { prepare: withClusterFile, react: settingUp(), needsProcess: true }),
  drill("kill"),
  drill("cut"),
  drill("hang"),
  operation("drill boot", "100 --nightly 03:00"),
  use("drill boot", "--nightly 03:00"),
  use("drill rehearse", "nodeC --record", {
    prepare(node, world) {
      like("drill rehearse").prepare?.(node, world);
      setNode(node, "nodeC", { proofs: [{ proof: "wait", in_ms: 60_000 }] });
    },
  }),
  operation("drill schedule", "weekly"),
  operation("ha health-url", "on"),
  operation("heartbeat padding", "off"),
];

/** The commands that may send several changing requests, or none, by the reason. */
export const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  "a database and its address each get their wanted state": ["start", "stop", "restart"],
  "it works on a host or over SSH, which a daemon cannot do for it": [
    "deploy",
    "install",
    "join trust",
    "rollback",
    "uninstall",
    "upgrade",
  ],
  "if it is interrupted, running it again continues where it was": ["adopt", "join renew-key"],
  "it edits the cluster's SSH entries": ["join distrust", "node readdress", "node rename"],
};

/** The commands that only read, or that concern only this host, its disks or a witness server. */
export const UNCHANGING: readonly string[] = [
  "bundle",
  "capture",
  "capture dissector",
  "check",
  "check reboot",
  "check upgrade",
  "completion",
  "config diff",
  "config export",
  "config get",
  "config history",
  "config ls",
  "config member list",
  "config show",
  "config verify",
  "config watch",
  "console certificate",
  "console status",
  "daemon",
  "database list",
  "demo",
  "disk list",
  "disk show",
  "drill watchdog",
  "events",
  "explain",
  "export",
  "ha check list",
  "ha list",
  "ha log",
  "ha logs",
  "ha shell",
  "ha rules check",
  "ha rules list",
  "ha show",
  "ha-manager config",
  "ha-manager groupconfig",
  "ha-manager rules",
  "ha-manager status",
  "heartbeat show",
  "heartbeat timing",
  "help",
  "join describe",
  "join ticket list",
  "list",
  "logs",
  "man",
  "metrics",
  "metrics dashboard",
  "metrics rules",
  "node fence-device show",
  "job list",
  "snapshot list",
  "backup list",
  "backup show",
  "service paths",
  "node list",
  "node ok-to-stop",
  "notify list",
  "operation list",
  "operation show",
  // It only passes on what a browser asks for, one request for each click.
  "page",
  "pvecm nodes",
  "pvecm status",
  "pvecm updatecerts",
  "replay",
  "shadow",
  "shadow report",
  "shell",
  "simulate",
  "status",
  "storage check",
  "storage reservations clear",
  "storage reservations preempt",
  "storage reservations register",
  "storage reservations release",
  "storage reservations reserve",
  "storage reservations show",
  "storage show",
  "storage witness show",
  "version",
  "witness install",
  "witness list",
  "witness remove",
  "witness serve",
  "witness ticket",
];
