/**
 * Manages the SSH keys of root and of this host, and the links through which ssh and sshd find the
 * keys of other nodes.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { syncDirectory } from "../../host/linux/fs/atomic_write.ts";
import { bytesAt, isThere, linkAt } from "../../host/linux/fs/files.ts";
import { makeKeyPair, publicHalf } from "../../host/linux/net/ssh.ts";
import { type PublicKey, publicKey, readHostKeys } from "../../join/mod.ts";

/** The public keys of this host, at the default paths of sshd (sshd_config(5), HostKey). */
const HOST_KEYS = ["ed25519", "ecdsa", "rsa"].map((kind) => `/etc/ssh/ssh_host_${kind}_key.pub`);
/** The default names of private keys for ssh(1); a new key gets the first name. */
const OWN_KEYS = ["id_ed25519", "id_ecdsa", "id_rsa"];

/**
 * Links in ~/.ssh, and the files in the replicated tree that they point to. By default, OpenSSH
 * reads files with these names in addition to authorized_keys and known_hosts. Those two files are
 * therefore left alone, and the administrator's own entries in them allow a login even if the tree
 * is not mounted.
 */
const LINKS: readonly (readonly [string, string])[] = [
  ["authorized_keys2", "priv/authorized_keys"],
  ["known_hosts2", "priv/known_hosts"],
];

/** Returns root's public key. Creates a key pair if there is none; keeps an existing one. */
export async function ownKey(home: string, comment: string): Promise<PublicKey> {
  const folder = `${home}/.ssh`;
  Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const name of OWN_KEYS) {
    const key = keyIn(`${folder}/${name}.pub`);
    if (key !== null) return key;
  }
  const path = `${folder}/${OWN_KEYS[0]}`;
  if (isThere(path)) await restorePublicKey(path);
  else await makeKeyPair(path, comment);
  const key = keyIn(`${path}.pub`);
  if (key !== null) return key;
  throw new ProblemError("join.missing-program", `ssh-keygen created no key at "${path}"`);
}

/** An administrator may have copied only the private key to this host. */
async function restorePublicKey(path: string): Promise<void> {
  const line = await publicHalf(path);
  if (line !== null) return Deno.writeFileSync(`${path}.pub`, line);
  const why = `"${path}.pub" is missing; run ssh-keygen -y -f ${path} > ${path}.pub`;
  throw new ProblemError("join.login", why);
}

/**
 * Replaces root's key pair. `publish` first sends the new public key to the cluster. If an earlier
 * renewal was interrupted, continues it with the key pair that it created. Returns the path of the
 * old key pair, which is kept because the administrator may use it elsewhere.
 */
export async function renewOwnKey(
  home: string,
  comment: string,
  publish: (key: PublicKey) => Promise<void>,
): Promise<string> {
  const path = `${home}/.ssh/${OWN_KEYS[0]}`;
  const fresh = `${path}.new`;
  // Create a key pair unless an interrupted key renewal has left one behind. A renewal renames the
  // `.new.pub` file last, so that file exists only if the renewal did not finish.
  if (!isThere(`${fresh}.pub`)) {
    if (isThere(fresh)) Deno.removeSync(fresh);
    await makeKeyPair(fresh, comment);
  }
  const key = keyIn(`${fresh}.pub`);
  if (key === null) {
    throw new ProblemError("join.missing-program", `ssh-keygen created no key at "${fresh}"`);
  }
  await publish(key);
  const kept = `${path}.before-${Date.now()}`;
  if (isThere(fresh)) {
    if (isThere(path)) Deno.renameSync(path, kept);
    Deno.renameSync(fresh, path);
  }
  if (isThere(`${path}.pub`)) Deno.renameSync(`${path}.pub`, `${kept}.pub`);
  Deno.renameSync(`${fresh}.pub`, `${path}.pub`);
  syncDirectory(`${home}/.ssh`);
  if (isThere(kept)) return kept;
  // The old key was not `id_ed25519`, so it was not moved; return its original path.
  const old = OWN_KEYS.slice(1).map((name) => `${home}/.ssh/${name}`).find(isThere);
  return old ?? kept;
}

/** The public keys that identify this host. */
export function ownHostKeys(paths: readonly string[] = HOST_KEYS): readonly PublicKey[] {
  const keys = paths.map(keyIn).filter((key) => key !== null);
  return readHostKeys(keys.map(({ type, blob }) => `host ${type} ${blob}`).join("\n"));
}

/**
 * Makes sshd and ssh also read the keys in the replicated tree, through symlinks in ~/.ssh. Returns
 * a message for each link that was not created because another file is in its place.
 */
export function linkTree(home: string, mount: string): readonly string[] {
  const left: string[] = [];
  for (const [name, file] of LINKS) {
    const [path, target] = [`${home}/.ssh/${name}`, `${mount}/${file}`];
    const there = linkAt(path);
    if (there === target) continue;
    if (there !== null) {
      left.push(
        `${path} was not created by pentad, and was left unchanged; the cluster's keys are in ` +
          `${target}`,
      );
    } else Deno.symlinkSync(target, path);
  }
  return left;
}

/** Removes the links in ~/.ssh through which sshd and ssh read the keys in the replicated tree. */
export function unlinkTree(home: string, mount: string): void {
  for (const [name, file] of LINKS) {
    const path = `${home}/.ssh/${name}`;
    if (linkAt(path) === `${mount}/${file}`) Deno.removeSync(path);
  }
}

function keyIn(path: string): PublicKey | null {
  const bytes = bytesAt(path);
  if (bytes === null) return null;
  const [type, blob] = (decodeText(bytes) ?? "").trim().split(/\s+/);
  return publicKey(type, blob);
}
