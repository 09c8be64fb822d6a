/** A protected nginx with snapshots, and the repositories that its two hosts see. */
import { DEFAULT_SETTINGS, KEYS_FILE } from "../../../mod/base/backups/config.ts";
import type { BackupVerbs } from "../../../mod/base/backups/verbs.ts";
import { RESULT_PREFIX, type WorkerCall } from "../../../mod/base/shell/data_verbs.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { putDisk } from "../disks/world.ts";
import { withProtected } from "../interrupted/protect.ts";

export const CONFIG_FILE = "priv/backups/nginx";
export const RECORD_FILE = "ha/backups/nginx";
export const KEYS = {
  privateKey: "private-key",
  publicKey: "ssh-ed25519 AAAA",
  password: "made-0",
};
export const HOST_KEY = "nas ssh-ed25519 BBBB\n";

export interface Repositories {
  /** The password of each. A location with /local in it has its host's name before it. */
  readonly passwords: Map<string, string>;
  /** The directories that have a probe, named in the same way. */
  readonly probes: Set<string>;
  /** This host reaches no repository. */
  cutOff: string | null;
}

export function withRepositories(node: FakeNode): Repositories {
  withProtected(node);
  putDisk(node, { hasPool: true }, "nginx");
  for (const path of ["priv", "priv/backups", "ha/backups"]) {
    node.tree.set(path, { kind: "directory", data: new Uint8Array(), version: 1 });
  }
  node.put(KEYS_FILE, JSON.stringify(KEYS));

  const world: Repositories = { passwords: new Map(), probes: new Set(), cutOff: null };
  let made = 0;
  node.lookAtHost = (command) => {
    const host = command.env?.HOSTNAME ?? String(node.stamp().node);
    const answer = "verb" in command ? answerVerb(world, host, command) : null;
    const result = answer ?? { password: `made-${++made}` };
    return Promise.resolve({ code: 0, out: RESULT_PREFIX + JSON.stringify(result), err: "" });
  };
  return world;
}

/** nginx has a repository. */
export function withBackups(node: FakeNode, { isPasswordUnseen = true } = {}): void {
  withRepositories(node);
  const repository = { location: "/mnt/old", password: "old-password" };
  const times = { since: 1, changedAt: 1 };
  const config = { repository, ...times, isPasswordUnseen, settings: DEFAULT_SETTINGS };
  node.put(CONFIG_FILE, JSON.stringify(config));
}

function answerVerb(world: Repositories, host: string, { verb, request }: WorkerCall) {
  if (verb === "make-sftp-key") return { privateKey: "made-key", publicKey: "ssh-ed25519 CCCC" };
  if (verb === "open-repository") return open(world, host, request);
  if (verb === "take-probe") {
    return { isFound: world.probes.delete(locate(host, request.directory)) };
  }
  if (verb !== "leave-probe") return null;
  world.probes.add(locate(host, request.directory));
  return {};
}

function locate(host: string, location: string): string {
  return location.includes("/local") ? `${host}:${location}` : location;
}

function open(
  { passwords, cutOff }: Repositories,
  host: string,
  { access, mayCreate }: Parameters<BackupVerbs["open-repository"]>[0],
): ReturnType<BackupVerbs["open-repository"]> {
  if (host === cutOff) return { problem: { code: "backup.unreachable", why: "No route to host" } };
  const id = locate(host, access.location);
  if (mayCreate && !passwords.has(id)) passwords.set(id, access.password);

  const hostKeys = access.ssh === undefined ? "" : access.ssh.hostKeys || HOST_KEY;
  if (!passwords.has(id)) return { id: null, hostKeys };
  if (passwords.get(id) === access.password) return { id, hostKeys };
  return { problem: { code: "backup.wrong-password", why: "wrong password or no key found" } };
}
