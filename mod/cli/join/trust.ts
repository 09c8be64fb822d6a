/**
 * Exchanges SSH keys between the two sides of a join. The login keys of both hosts are added to
 * `priv/authorized_keys` in the replicated tree, and their host keys to `priv/known_hosts`, each
 * only once. In the end, every node trusts every other.
 *
 * @module
 */
import { isNodeName } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  AUTHORIZED_KEYS,
  HOST_NAMES_MAX,
  KNOWN_HOSTS,
  namesOf,
  ownerOf,
  type PublicKey,
  publicKey,
  withHost,
  withNames,
  withNodeKey,
  withoutNodeKey,
  withRenamedNode,
} from "../../join/mod.ts";
import { authorizedKeysFiles } from "../../host/linux/net/ssh.ts";
import type { Cli } from "../cli.ts";
import { editTreeFile, readTreeFile } from "../client/tree_file.ts";
import { linkTree, ownHostKeys, ownKey, renewOwnKey } from "./own_keys.ts";

const KEYS_MAX = 8;

/** The data that a node sends to other nodes so that they trust it. */
export interface Trusted {
  readonly schema: "pentad.join-trust/1";
  readonly node: string;
  /** The names and addresses by which ssh(1) may reach the node. */
  readonly names: readonly string[];
  readonly key: PublicKey;
  readonly hostKeys: readonly PublicKey[];
}

/**
 * Returns the names and keys with which the other host can trust this one. Creates root's key pair
 * if there is none.
 */
export async function ownTrust(
  home: string,
  node: string,
  addresses: readonly string[],
): Promise<Trusted> {
  const names = namesOf(node, addresses);
  const key = await ownKey(home, `root@${node}`);
  return { schema: "pentad.join-trust/1", node, names, key, hostKeys: ownHostKeys() };
}

/** Adds a node's SSH keys to the replicated tree. */
export async function trust(cli: Cli, { node, names, key, hostKeys }: Trusted): Promise<void> {
  const why = `join of ${node}`;
  await editTreeFile(cli, AUTHORIZED_KEYS, (text) => withNodeKey(text, node, key), why);
  await editTreeFile(cli, KNOWN_HOSTS, (text) => withHost(text, names, hostKeys), why);
}

/** Removes a node's SSH keys from the replicated tree. */
export async function distrust(cli: Cli, node: string, names: readonly string[]): Promise<void> {
  const why = `${node} leaves`;
  await editTreeFile(cli, AUTHORIZED_KEYS, (text) => withoutNodeKey(text, node), why);
  await editTreeFile(cli, KNOWN_HOSTS, (text) => withHost(text, names, []), why);
}

/**
 * Returns the nodes whose SSH key for root is missing from the replicated tree, because they joined
 * with a ticket instead of over SSH.
 */
export async function untrusted(cli: Cli, nodes: readonly string[]): Promise<readonly string[]> {
  const { text } = await readTreeFile(cli, AUTHORIZED_KEYS);
  const owners = new Set(text.split("\n").map(ownerOf));
  return nodes.filter((node) => !owners.has(node));
}

/**
 * Replaces root's SSH key pair on this host; the old key pair no longer allows any login.
 * Returns the path where the old key pair is kept.
 */
export async function renewTrust(cli: Cli, node: string): Promise<string> {
  const why = `new SSH key for ${node}`;
  const { text } = await readTreeFile(cli, AUTHORIZED_KEYS);
  if (!text.split("\n").some((line) => ownerOf(line) === node)) {
    const what =
      `"${AUTHORIZED_KEYS}" in the tree has no key for "${node}", because it joined with a ticket`;
    throw new ProblemError("join.no-ssh-key", what);
  }
  return await renewOwnKey(cli.home, `root@${node}`, async (key) => {
    await editTreeFile(cli, AUTHORIZED_KEYS, (text) => withNodeKey(text, node, key), why);
  });
}

/**
 * Updates the SSH keys in the replicated tree after the name or the addresses of a node have
 * changed. Does nothing if the tree has no key for the node.
 */
export async function retrust(
  cli: Cli,
  { from, to, addresses }: {
    readonly from: string;
    readonly to: string;
    readonly addresses: readonly string[];
  },
): Promise<void> {
  const why = from === to ? `${to} has new addresses` : `${from} is now ${to}`;
  await editTreeFile(cli, AUTHORIZED_KEYS, (text) => withRenamedNode(text, from, to), why);
  const names = namesOf(to, addresses);
  await editTreeFile(cli, KNOWN_HOSTS, (text) => withNames(text, from, names), why);
}

/** Validates the data that the other host sent. Throws a ProblemError if it is invalid. */
export function readTrusted(value: unknown): Trusted {
  const fields = (typeof value === "object" && value !== null ? value : {}) as Record<
    string,
    unknown
  >;
  const { schema, node, names, key, hostKeys } = fields;
  const list = (each: unknown, max: number): readonly unknown[] =>
    Array.isArray(each) && each.length <= max ? each : [];
  const keys = list(hostKeys, KEYS_MAX).map(readKey);
  const called = list(names, HOST_NAMES_MAX);
  const own = readKey(key);
  const sound = schema === "pentad.join-trust/1" && typeof node === "string" &&
    isNodeName(node) && called.length > 0 && own !== null && !keys.includes(null) &&
    called.every((name) => typeof name === "string" && /^[A-Za-z0-9.:_-]{1,255}$/.test(name));
  if (!sound) {
    throw new ProblemError("join.far-side", "the SSH keys that the other host sent cannot be read");
  }
  return {
    schema: "pentad.join-trust/1",
    node: node as string,
    names: called as readonly string[],
    key: own as PublicKey,
    hostKeys: keys as readonly PublicKey[],
  };
}

/**
 * Makes sshd on this host read the cluster's SSH keys in `/etc/pve`; returns messages about what
 * could not be done.
 */
export async function linked(home: string, mount: string | null): Promise<readonly string[]> {
  if (mount === null) return ["the tree is not mounted here: sshd does not see the cluster's keys"];
  const left = linkTree(home, mount);
  const unread = unreadKeys(await authorizedKeysFiles());
  return unread === null ? left : [...left, unread];
}

/**
 * Returns advice on changing sshd's configuration if its authorized keys files (`files`) do not
 * include the one with the cluster's keys; otherwise null.
 */
export function unreadKeys(files: readonly string[] | null): string | null {
  if (files === null || files.some((file) => /(^|\/)\.ssh\/authorized_keys2$/.test(file))) {
    return null;
  }
  return "sshd here does not read .ssh/authorized_keys2, so root on other nodes cannot log " +
    'in; set "AuthorizedKeysFile .ssh/authorized_keys .ssh/authorized_keys2" in ' +
    "/etc/ssh/sshd_config and reload sshd";
}

function readKey(value: unknown): PublicKey | null {
  const { type, blob } = (typeof value === "object" && value !== null ? value : {}) as Record<
    string,
    unknown
  >;
  return typeof type === "string" && typeof blob === "string" ? publicKey(type, blob) : null;
}
