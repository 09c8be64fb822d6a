/** Turns what a user says about a repository into the access to it, and tries that. Pure. @module */
import * as z from "zod";
import { KEYS_FILE, parseBackupKeys } from "../../base/backups/config.ts";
import { parseSftpTarget, type RepositoryAccess } from "../../base/backups/repository.ts";
import type { OpenedRepository, Outcome, SftpKey } from "../../base/backups/verbs.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Asking } from "../calls.ts";
import type { Draft } from "../draft.ts";
import { askDataWorker } from "../protect/task.ts";

const REMOTE = /^(sftp|rest|s3|b2|azure|gs|swift|rclone):./;
const REST_LOGIN = /^(rest:https?:\/\/)([^/:]*):([^/]*)@/;
/** The variables of restic's kinds of repositories. Others could change what pentad's commands do. */
const VARIABLE = new RegExp(
  "^((AWS|AZURE|B2|GOOGLE|MINIO|OS|RCLONE|ST|SSL_CERT|RESTIC_(AWS|REST))_[A-Z\\d_]+|(HTTPS?|NO)_PROXY|" +
    "RESTIC_(CACERT|COMPRESSION|PACK_SIZE|TLS_CLIENT_CERT))$",
);
const VARIABLES_MAX = 32;

/** The fields of a request that name a repository and open it. */
export function describeRepositoryInput() {
  return {
    repository: z.string().regex(/^\P{Cc}{1,1024}$/u).optional().meta({
      description: "As restic's --repo takes it",
    }),
    password: z.string().regex(/^\P{Cc}{1,1024}$/u).optional().meta({
      description: "The repository's password; without it, pentad generates one",
    }),
    variables: z.record(z.string(), z.string().regex(/^[^\0]{0,2048}$/)).optional().meta({
      description: "Further variables for restic, such as AWS_ACCESS_KEY_ID",
    }),
    host_keys: z.string().max(16_384).optional().meta({
      description:
        "An SFTP server's lines of known_hosts; by default, the keys that it first shows",
    }),
  };
}

export interface RepositoryInput {
  readonly variables?: Readonly<Record<string, string>> | undefined;
  readonly host_keys?: string | undefined;
}

/** Returns the location without a REST server's login, and the variables with it. */
export function checkRepository(
  given: string,
  variables: RepositoryInput["variables"],
): Pick<RepositoryAccess, "location" | "variables"> {
  const names = Object.keys(variables ?? {});
  // A line that is no assignment may be a secret, so the message quotes only a plain name.
  const odd = names.find((name) => !VARIABLE.test(name));
  if (odd !== undefined) {
    const name = /^[A-Z_][A-Z\d_]*$/.test(odd) ? odd : "one of the names";
    throw badRepository(`${name} is not a variable of restic's repositories`);
  }
  if (names.length > VARIABLES_MAX) throw badRepository(`it has over ${VARIABLES_MAX} variables`);

  const location = given.replace(/^local:/, "").replace(REST_LOGIN, "$1");
  if (!location.startsWith("/") && !REMOTE.test(location)) {
    throw badRepository("it is no absolute path, and begins with no kind such as sftp: or s3:");
  }
  if (location.startsWith("sftp:") && parseSftpTarget(location) === null) {
    throw badRepository("it is neither sftp:USER@HOST:PATH nor sftp://USER@HOST:PORT//PATH");
  }
  if (/:\/\/[^/@]*:[^/]*@/.test(location)) throw badRepository("it contains a password");

  const [, , user, password] = REST_LOGIN.exec(given)?.map(decodeLeniently) ?? [];
  if (user === undefined || password === undefined) return { location, variables };
  const login = { RESTIC_REST_USERNAME: user, RESTIC_REST_PASSWORD: password };
  return { location, variables: { ...variables, ...login } };
}

/** Returns the password that is in reserve for a new repository, and makes one if there is none. */
export function* providePassword(files: Draft): Asking<string> {
  const stored = parseBackupKeys(files.text(KEYS_FILE));
  if (stored?.password) return stored.password;

  const { password } = yield* askDataWorker("make-backup-password", {});
  files.write(KEYS_FILE, JSON.stringify({ ...stored, password }));
  return password;
}

/** Returns the cluster's key for SFTP servers, and makes one if there is none. */
export function* provideSftpKey(files: Draft): Asking<SftpKey> {
  const stored = parseBackupKeys(files.text(KEYS_FILE));
  const { privateKey, publicKey } = stored ?? {};
  if (privateKey && publicKey) return { privateKey, publicKey };

  const key = yield* askDataWorker("make-sftp-key", {});
  files.write(KEYS_FILE, JSON.stringify({ ...stored, ...key }));
  return key;
}

/** Adds the cluster's SSH key if the repository needs it. Without host keys, ssh learns them. */
export function* addSshKey(
  access: RepositoryAccess,
  files: Draft,
  hostKeys = "",
): Asking<RepositoryAccess> {
  if (parseSftpTarget(access.location) === null) return access;
  const { privateKey } = yield* provideSftpKey(files);
  return { ...access, ssh: { privateKey, hostKeys } };
}

/** Tries the repository from the host of this node. */
export function* openRepository(
  access: RepositoryAccess,
  { node, mayCreate }: { readonly node: string; readonly mayCreate: boolean },
): Asking<OpenedRepository> {
  return mustSucceedOn(node, yield* askDataWorker("open-repository", { access, mayCreate }));
}

/** Returns the result of a verb that `node` has run, or throws its problem. */
export function mustSucceedOn<Result extends object>(
  node: string,
  outcome: Outcome<Result>,
): Result {
  if (!("problem" in outcome)) return outcome;
  throw new ProblemError(outcome.problem.code, `on ${node}: ${outcome.problem.why}`);
}

function decodeLeniently(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function badRepository(why: string): ProblemError {
  return new ProblemError("backup.bad-repository", why);
}
