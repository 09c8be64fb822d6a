/**
 * Lets restic log in to an SFTP server with the cluster's key. ssh reads none of the host's own files,
 * so what works on one host works on every other, also on a new one.
 *
 * @module
 */
import { parseSftpTarget, type RepositoryAccess } from "../../../base/backups/repository.ts";
import { readableText } from "../fs/readable.ts";

const OPTIONS = [
  "-oBatchMode=yes",
  "-oConnectTimeout=20",
  "-oServerAliveInterval=30",
  "-oServerAliveCountMax=4",
  "-oLogLevel=ERROR",
];
const ISOLATION = ["-F/dev/null", "-oIdentitiesOnly=yes", "-oGlobalKnownHostsFile=/dev/null"];

/** The key is in a file until this is disposed of. */
export interface SftpLogin extends AsyncDisposable {
  /** The option that makes restic use this login. */
  readonly option: string;
  /** Returns ssh's complaints. restic would exit before it has passed them on. */
  readComplaints(): string[];
  readHostKeys(): string;
}

/** Returns null for any other kind of repository. Without host keys, ssh records the server's. */
export async function prepareSftp({ location, ssh }: RepositoryAccess): Promise<SftpLogin | null> {
  const target = parseSftpTarget(location);
  if (target === null) return null;

  const folder = await Deno.makeTempDir({ dir: "/run", prefix: "pentad-sftp-" });
  const [key, hosts, log] = [`${folder}/key`, `${folder}/known_hosts`, `${folder}/log`];
  const command = ["ssh", ...OPTIONS, `-E${log}`];
  if (target.port !== 22) command.push(`-p${target.port}`);
  if (ssh !== undefined) {
    await Deno.writeTextFile(key, ssh.privateKey, { mode: 0o600 });
    await Deno.writeTextFile(hosts, ssh.hostKeys);
    const checking = `-oStrictHostKeyChecking=${ssh.hostKeys === "" ? "accept-new" : "yes"}`;
    command.push(...ISOLATION, `-i${key}`, `-oUserKnownHostsFile=${hosts}`, checking);
  }

  return {
    option: `--option=sftp.command=${command.join(" ")} -s ${target.login} sftp`,
    readComplaints: () => (readableText(log) ?? "").split(/\r?\n/).filter(Boolean),
    readHostKeys: () => readableText(hosts) ?? "",
    [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }),
  };
}
