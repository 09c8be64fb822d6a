/**
 * The steps of `pentad join HOST`, in order. Each first checks whether it is already done, so
 * rerunning the command resumes where it was interrupted. Before the `keys` step, nothing is
 * changed on either side.
 *
 * @module
 */
import { counted } from "../../base/text/counted.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { needPrograms, scanHostKeys, type SshTarget } from "../../host/linux/net/ssh.ts";
import {
  findings,
  fingerprintOf,
  isKnownKey,
  KNOWN_HOSTS,
  knownHostsLine,
  ownAddresses,
  type PublicKey,
  readHostKeys,
} from "../../join/mod.ts";
import type { MemberRow } from "../../api/node/membership_node.ts";
import type { StatusDocument } from "../../node/view.ts";
import { existingVersion } from "../client/config_change.ts";
import { makeFoldersAbove, readTreeFile, writeTreeFile } from "../client/tree_file.ts";
import { ask } from "./ask.ts";
import { keptOf, ownFiles, refuseConflicts, retireKept, setAside } from "./own_files.ts";
import { linked, ownTrust, readTrusted, trust, untrusted } from "./trust.ts";
import type { JoinWork } from "./work.ts";
import { hasPmxcfs, isPmxcfsFolder } from "../../host/linux/fs/pmxcfs.ts";
import { PROXMOX_MOUNT, PROXMOX_MOUNT_FIX } from "../../base/problem/proxmox_host.ts";

/** Interval at which a join polls the new node's status while waiting for it to be ready. */
const LOOK_MS = 200;
/** How long to wait until the new member and the other members hear each other's heartbeats. */
const HEARD_MS = 10_000;
/** Lifetime of the join ticket in minutes; short, because the ticket is used immediately. */
const TICKET_MINUTES = 5;

/**
 * One step of the join: a description of what it would do, and the action, which returns what it
 * has found or done.
 */
export interface Step {
  readonly name: string;
  readonly does: string;
  /** True if the step changes something on one of the hosts. */
  readonly changes: boolean;
  run(work: JoinWork): Promise<string>;
}

export const STEPS: readonly Step[] = [
  {
    name: "programs",
    does: "check that ssh, ssh-keygen, ssh-keyscan and rsync are installed here",
    changes: false,
    async run() {
      await needPrograms();
      return "ssh, ssh-keygen, ssh-keyscan and rsync are installed";
    },
  },
  {
    name: "host-key",
    does: "verify the other host's SSH key",
    changes: false,
    run: pinHostKey,
  },
  {
    name: "login",
    does: "log in there as root",
    changes: false,
    async run({ ssh, order: { target } }) {
      await ssh.run(["true"]);
      return `logged in as ${target.user}@${target.host}`;
    },
  },
  {
    name: "preconditions",
    does: "compare versions, clocks, names, addresses and guests on both sides",
    changes: false,
    async run(work) {
      const took = await work.look();
      const [first, ...more] = findings(work.here, work.there, took);
      if (first !== undefined) {
        const whole = [first, ...more].map(({ why }) => why).join("; ");
        throw new ProblemError(first.code, whole);
      }
      const { cluster, nodes } = work.there;
      return `cluster "${cluster?.name ?? ""}" of ${nodes.map(({ name }) => name).join(", ")}`;
    },
  },
  {
    name: "copy",
    does: "copy the cluster's tree, and look for files that conflict with it",
    changes: false,
    run: copyTree,
  },
  {
    name: "keys",
    does: "create an SSH key pair for root here, and add it and this host's keys to the cluster",
    changes: true,
    async run(work) {
      const { here } = work;
      const own = await ownTrust(work.cli.home, here.node, ownAddresses(here));
      readTrusted(await work.far(["join", "trust"], own));
      return `"${work.there.node}" accepts root@${here.node}`;
    },
  },
  {
    name: "member",
    does: "get a one-time ticket and use it to join the cluster",
    changes: true,
    async run(work) {
      if (work.here.cluster !== null) return "already a member";
      if (work.here.mount !== null) setAside(work.here.mount);
      const minutes = ["--minutes", String(TICKET_MINUTES)];
      const { ticket } = await work.far(["join", "ticket", "new", ...minutes]) as {
        ticket?: unknown;
      };
      const { client, waitMs: limitMs } = work.cli;
      await client.change("POST", "/v1/join", {
        json: { ticket: String(ticket), disk: work.order.disk },
        limitMs,
      });
      return "this node is a member, and is receiving the configuration";
    },
  },
  {
    name: "voter",
    does: "wait until this node has caught up and is a voter",
    changes: false,
    run: untilVoter,
  },
  {
    name: "trust",
    does: "make the local sshd accept the cluster's keys",
    changes: true,
    async run(work) {
      await work.look();
      const { here, cli } = work;
      const { home } = cli;
      await trust(cli, await ownTrust(home, here.node, ownAddresses(here)));
      const left = await linked(home, here.mount);
      if (left.length > 0) return left.join("; ");
      const all = "root on every node can log in to every other node";
      const others = await untrusted(cli, here.nodes.map(({ name }) => name));
      if (others.length === 0) return all;
      return `${all} except ${others.join(", ")}, which joined with a ticket; to add them, ` +
        `run pentad join trust --members there`;
    },
  },
  {
    name: "files",
    does: "copy this host's guests and files into the tree",
    changes: true,
    run: mergeFiles,
  },
  {
    name: "links",
    does: "check that the nodes can reach each other on every link",
    changes: false,
    async run({ cli, here }) {
      const others = await heard(cli, here.node);
      return others.map(({ name, links, rtt_ms }) =>
        `${name} ${links} links up${rtt_ms === null ? "" : `, ${rtt_ms.toFixed(1)} ms`}`
      ).join("; ");
    },
  },
];

async function pinHostKey(work: JoinWork): Promise<string> {
  const { key, isTrusted } = await findHostKey(work);
  if (!isTrusted) await askForKey(work, fingerprintOf(key));
  const { host, port } = work.order.target;
  const name = port === null ? host : `[${host}]:${port}`;
  Deno.writeTextFileSync(work.pinned, `${knownHostsLine([name], key)}\n`, { mode: 0o600 });
  return `${key.type} ${fingerprintOf(key)}`;
}

/** Returns the other host's key, and whether the user or the cluster has vouched for it. */
export async function findHostKey(
  { cli, order, acceptedKey }: JoinWork,
): Promise<{ readonly key: PublicKey; readonly isTrusted: boolean }> {
  if (acceptedKey !== null) return { key: acceptedKey, isTrusted: true };
  const { target, fingerprint } = order;
  const keys = readHostKeys(await scanHostKeys(target));
  const [shown] = keys;
  if (shown === undefined) {
    throw new ProblemError("join.no-way", `no SSH server answers at "${target.host}"`);
  }
  const told = keys.find((key) => fingerprintOf(key) === fingerprint);
  if (fingerprint !== null && told === undefined) {
    const has = keys.map(fingerprintOf).join(", ");
    const why = `expected host key ${fingerprint}, but "${target.host}" has ${has}`;
    throw new ProblemError("join.host-key", why);
  }
  const trusted = told ?? await knownKey(cli, target, keys);
  return { key: trusted ?? shown, isTrusted: trusted !== undefined };
}

/**
 * Returns the other host's key if it is already in the known_hosts file of this host's cluster,
 * which ssh(1) also trusts.
 */
async function knownKey(
  cli: JoinWork["cli"],
  { host, port }: SshTarget,
  keys: readonly PublicKey[],
): Promise<PublicKey | undefined> {
  if (port !== null) return undefined;
  // Ignore errors: this host may not be in a cluster yet.
  const { text } = await readTreeFile(cli, KNOWN_HOSTS).catch(() => ({ text: "" }));
  return keys.find((key) => isKnownKey(text, host, key));
}

async function askForKey({ cli, order }: JoinWork, shown: string): Promise<void> {
  const { target: { host }, fingerprintOption = "--fingerprint" } = order;
  if (!cli.io.inputTerminal) {
    const why =
      `the host key of "${host}" is ${shown}; cannot prompt without a terminal, so confirm it ` +
      `with ${fingerprintOption} ${shown}`;
    throw new ProblemError("join.host-key", why);
  }
  cli.io.err(`The key of "${host}" is ${shown}.\n`);
  cli.io.err(
    "Does ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub print the same there? [yes/no] ",
  );
  if (await ask() !== "yes") throw new ProblemError("join.host-key", "you did not accept the key");
}

async function copyTree(work: JoinWork): Promise<string> {
  if (work.here.cluster !== null) return "already a member: nothing to compare";
  // The join would move the directory aside, and copy Proxmox VE's files into the cluster.
  if (work.here.mount !== null && isPmxcfsFolder(work.here.mount) && hasPmxcfs()) {
    throw new ProblemError("join.copy", `${PROXMOX_MOUNT}; ${PROXMOX_MOUNT_FIX}`);
  }
  const { mount } = work.there;
  if (mount === null) {
    throw new ProblemError("join.copy", `the tree is not mounted on "${work.there.node}"`);
  }
  Deno.mkdirSync(work.copy, { recursive: true, mode: 0o700 });
  await work.ssh.copy(mount, work.copy);
  const files = [work.here.mount, keptOf(work.here.mount)].flatMap((folder) =>
    folder === null ? [] : ownFiles(folder, work.here.node)
  );
  refuseConflicts(files, work.copy);
  return files.length === 0
    ? "no file on this host conflicts with the tree"
    : `${counted(files.length, "file")} from this host will be added to the tree`;
}

async function mergeFiles(work: JoinWork): Promise<string> {
  const { cli, here } = work;
  const kept = keptOf(here.mount);
  const files = kept === null ? [] : ownFiles(kept, here.node);
  for (const { path, source } of files) {
    // Skip a file that is already in the replicated tree: either the join has checked that its
    // content is the same, or an earlier attempt has copied it.
    if (await existingVersion(cli, path, "quorum") > 0) continue;
    await makeFoldersAbove(cli, path);
    const reason = `copied from ${here.node} when it joined`;
    await writeTreeFile(cli, path, { bytes: Deno.readFileSync(source), version: 0, reason });
  }
  const moved = here.mount === null ? null : retireKept(here.mount);
  if (moved === null) return "there are no files to copy";
  const added = files.length === 1 ? "1 file is" : `${files.length} files are`;
  return `${added} in the tree; the old directory is now "${moved}"`;
}

async function untilVoter({ cli }: JoinWork): Promise<string> {
  const end = performance.now() + cli.waitMs;
  let why = whyNoVoter([]);
  while (performance.now() < end) {
    const { members } = await cli.client.get<{ members: readonly MemberRow[] }>(
      "/v1/config-members",
    ).catch(() => ({ members: [] as readonly MemberRow[] }));
    const self = members.find((member) => member.self);
    if (self?.role === "voter" && await isSettled(cli)) return "this node is now a voter";
    why = whyNoVoter(members);
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
  throw new ProblemError("node.timeout", why);
}

function whyNoVoter(members: readonly MemberRow[]): string {
  if (members.some(({ self, role }) => self && role === "voter")) {
    return "this node has its vote, but cannot use the configuration yet; see pentad status";
  }

  const unheard = members.find(({ leader, state }) => leader && state !== "online");
  if (unheard === undefined) return "this node has not caught up with the leader yet";
  return `this node and "${unheard.name}" do not hear each other's heartbeats, so it has no vote ` +
    "yet; pentad check names a blocked port. Open that port, and run this command again";
}

/**
 * Waits until heartbeats from all other members have arrived on every network link, or until a
 * timeout; then returns the status of those members.
 */
async function heard(cli: JoinWork["cli"], self: string): Promise<StatusDocument["nodes"]> {
  for (const end = performance.now() + HEARD_MS;;) {
    const { nodes } = await cli.client.get<StatusDocument>("/v1/status");
    const others = nodes.filter(({ name }) => name !== self);
    const isWhole = ({ links }: { readonly links: string }) => new Set(links.split("/")).size === 1;
    const isDone = others.every(isWhole) && await isCounted(cli, nodes);
    if (isDone || performance.now() >= end) return others;
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/**
 * True if the other members report that this node is online. Until then, the first node of a pair
 * lacks its vote, and would refuse the command that follows the join.
 */
async function isCounted(cli: JoinWork["cli"], nodes: StatusDocument["nodes"]): Promise<boolean> {
  const own = nodes.find(({ self }) => self)?.id;
  const { view } = await cli.client.get<{ view: { peers: { online: number[] }[] } }>(
    "/v1/heartbeat",
  );
  return view.peers.every(({ online }) => online.some((id) => id === own));
}

/**
 * True if this node is ready: its configuration is writable, which it may briefly not be while the
 * set of voters changes, and mounting the tree has either succeeded or failed.
 */
async function isSettled(cli: JoinWork["cli"]): Promise<boolean> {
  const { mount, config } = await cli.client.get<StatusDocument>("/v1/status");
  if (!config.writable) return false;
  return mount.state === "mounted" || mount.path === null || mount.why !== null;
}

/** The steps that come before any command can be run on the other host. */
const WAY_IN: readonly string[] = ["programs", "host-key", "login"];
export const LOGIN_STEPS: readonly Step[] = STEPS.filter(({ name }) => WAY_IN.includes(name));
