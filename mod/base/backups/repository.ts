/** Says where a repository of restic's is, and what opens it. Pure. @module */

/** Everything in it but `location` is secret. */
export interface RepositoryAccess {
  /** As restic's `--repo` takes it, without a password. */
  readonly location: string;
  readonly password: string;
  /** Further variables for restic, such as `AWS_ACCESS_KEY_ID`. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  /** For `sftp:`. Without it, ssh uses the keys and the configuration of this host's root. */
  readonly ssh?: SshAccess | undefined;
  /** The limit for each direction, in bytes per second. */
  readonly bandwidth?: number | undefined;
}

export interface SshAccess {
  readonly privateKey: string;
  /** The server's lines of a file `known_hosts`. */
  readonly hostKeys: string;
}

export interface SftpTarget {
  /** `HOST` or `USER@HOST`. */
  readonly login: string;
  readonly port: number;
}

const PLAIN_WORDS = /^[a-z ]{1,16}$/i;
const SFTP_LOGIN = String.raw`(?<user>\w[\w.@-]*@)?(?<host>\w[\w.-]*|\[[\da-fA-F:]+\])`;
const SFTP_FORMS = [
  new RegExp(String.raw`^sftp://${SFTP_LOGIN}(?::(?<port>\d{1,5}))?/.`),
  new RegExp(String.raw`^sftp:${SFTP_LOGIN}:.`),
];

/** Returns null unless the location is a valid one of the kind `sftp:`. */
export function parseSftpTarget(location: string): SftpTarget | null {
  const groups = SFTP_FORMS.map((form) => form.exec(location)?.groups).find(Boolean);
  if (groups === undefined) return null;
  const { user = "", host = "", port = "22" } = groups;
  return { login: user + host.replace(/^\[|\]$/g, ""), port: Number(port) };
}

/** A final slash makes no difference. */
export function isSameLocation(first: string, second: string): boolean {
  return first.replace(/\/+$/, "") === second.replace(/\/+$/, "");
}

/** Returns the location as restic gets it. Version 0.14 takes a REST server's login only there. */
export function locateWithLogin({ location, variables = {} }: RepositoryAccess): string {
  const { RESTIC_REST_USERNAME: user, RESTIC_REST_PASSWORD: password = "" } = variables;
  if (user === undefined) return location;
  const login = `${encodeURIComponent(user)}:${encodeURIComponent(password)}@`;
  return location.replace(/^rest:https?:\/\//, (scheme) => scheme + login);
}

/** Returns the values that no message may show. */
export function listRepositorySecrets({ password, variables = {} }: RepositoryAccess): string[] {
  const secrets = Object.entries(variables).filter(([name]) =>
    /KEY|PASS|SECRET|TOKEN|SAS/.test(name)
  );
  const values = secrets.map(([, value]) => value);
  // restic never prints its password. A plain word occurs by chance, and the gap would give it away.
  return PLAIN_WORDS.test(password) ? values : [password, ...values];
}
