/**
 * Keeps pentad's logins working in a server that `protect` has set up, whatever a restored dump or a new
 * pg_hba.conf does to them. A server that was added by hand keeps its administrator's roles and rules.
 *
 * @module
 */
import {
  type Account,
  DAEMON_ACCOUNT,
  REPLICATION_ACCOUNT,
  REPLICATION_GRANTS,
  REWIND_FUNCTIONS,
} from "../../../base/postgresql/accounts.ts";
import { encodeText } from "../../../base/codec/bytes.ts";
import { pathExists, statPath } from "../../../host/linux/fs/off_thread.ts";
import { restoreRules } from "./access_rules.ts";
import type { Programs } from "./programs.ts";

type RunSql = (statements: readonly string[]) => Promise<readonly string[]>;

const ITERATIONS = 4096;

/** Returns the password verifiers of those roles that have all they need. */
const SOUND_ROLES = `select coalesce(jsonb_object_agg(rolname, rolpassword), '{}') from pg_authid
  where rolcanlogin and rolconnlimit < 0 and coalesce(rolvaliduntil, 'infinity') = 'infinity' and case
    when rolname = '${DAEMON_ACCOUNT.role}' then rolsuper
    when rolname = '${REPLICATION_ACCOUNT.role}' then rolsuper or current_database() <> 'postgres' or (
      rolreplication and has_database_privilege(oid, current_database(), 'connect')
      and pg_has_role(oid, to_regrole('pg_checkpoint')::oid, 'member')
      and ${
  REWIND_FUNCTIONS.map((name) => `has_function_privilege(oid, '${name}', 'execute')`).join(" and ")
})
  end`;

/** Before version 15, only a superuser may make the checkpoint that a rewind needs. */
const PRIVILEGES = new Map([
  [DAEMON_ACCOUNT, `alter role ${DAEMON_ACCOUNT.role} superuser`],
  [
    REPLICATION_ACCOUNT,
    `if current_database() = 'postgres' then ${REPLICATION_GRANTS}; end if;
    if to_regrole('pg_checkpoint') is null then alter role ${REPLICATION_ACCOUNT.role} superuser;
    else grant pg_checkpoint to ${REPLICATION_ACCOUNT.role}; end if`,
  ],
]);

export class Accounts {
  readonly #programs: Programs;
  /** The file with the rules, and its state when it was last found in order. */
  #rules: { readonly path: string; readonly stamp: string } | null = null;
  /** The verifiers, and the states of the password files, when they last matched. */
  #matched = "";

  constructor(programs: Programs) {
    this.#programs = programs;
  }

  locatePassfile({ passfile }: Account): string {
    return `${this.#programs.parameter("pgdata")}/${passfile}`;
  }

  /** Puts pentad's rules back, which needs no login. Returns true if the server has new rules. */
  async repairRules(): Promise<boolean> {
    if (!await this.#isProtected()) return false;
    if (this.#rules && this.#rules.stamp === await readStamp(this.#rules.path)) return false;
    // An error in postgresql.conf hides the setting, but does not keep new rules from being loaded.
    const path = await this.#programs.setting("hba_file")
      .catch(() => this.#rules?.path ?? `${this.#programs.parameter("pgdata")}/pg_hba.conf`);
    const stamp = await readStamp(path);
    // A file that is empty is being written.
    const isChanged = await this.#programs.editFile(path, (text) => text && restoreRules(text));
    if (isChanged) await this.#programs.reload();
    else this.#rules = { path, stamp };
    return isChanged;
  }

  /** Only on the writer, and only after {@link repairRules}, which keeps the superuser off the network. */
  async repairRoles(sql: RunSql): Promise<void> {
    if (!await this.#isProtected()) return;
    const [answer = ""] = await sql([SOUND_ROLES]);
    const stamps = PRIVILEGES.keys().map((account) => readStamp(this.locatePassfile(account)));
    const state = [answer, ...await Promise.all(stamps)].join();
    if (state === this.#matched) return;
    const verifiers: Record<string, string | null> = JSON.parse(answer);
    let isSound = true;
    for (const [account, privileges] of PRIVILEGES) {
      const password = await this.#providePassword(account);
      if (password === null || await isVerified(password, verifiers[account.role] ?? "")) continue;
      isSound = false;
      const verifier = await computeVerifier(password, createRandom(), ITERATIONS);
      await sql([formatRepair(account.role, verifier, privileges)]);
    }
    if (isSound) this.#matched = state;
  }

  async #isProtected(): Promise<boolean> {
    return this.#programs.sharesConfig &&
      await pathExists(this.locatePassfile(REPLICATION_ACCOUNT));
  }

  /** Returns null if an administrator has put something else into the file. */
  async #providePassword(account: Account): Promise<string | null> {
    const path = this.locatePassfile(account);
    if (account === DAEMON_ACCOUNT && !await pathExists(path)) {
      await this.#programs.writeFile(path, `*:*:*:${account.role}:${createRandom().toHex()}\n`);
    }
    const line = new RegExp(`^\\*:\\*:\\*:${account.role}:(\\w+)$`, "m");
    return line.exec(await this.#programs.readFile(path))?.[1] ?? null;
  }
}

/** The commit must not wait for a follower, which may be the one that cannot log in. */
function formatRepair(role: string, verifier: string, privileges: string): string {
  return `do $repair$ begin
    set local synchronous_commit = local;
    set local lock_timeout = '200ms';
    if to_regrole('${role}') is null then create role ${role}; end if;
    alter role ${role} login replication connection limit -1 valid until 'infinity' password '${verifier}';
    ${privileges};
  exception when lock_not_available then null;
  end $repair$`;
}

async function readStamp(path: string): Promise<string> {
  const info = await statPath(path);
  return `${info?.ino} ${info?.size} ${info?.ctime?.getTime()}`;
}

function createRandom(): Uint8Array<ArrayBuffer> {
  return crypto.getRandomValues(new Uint8Array(16));
}

async function isVerified(password: string, verifier: string): Promise<boolean> {
  const [, iterations, salt] = /^SCRAM-SHA-256\$([1-9]\d{0,5}):([\w+/]{22}==)\$/.exec(verifier) ??
    [];
  return salt !== undefined &&
    verifier === await computeVerifier(password, Uint8Array.fromBase64(salt), Number(iterations));
}

/** Returns what the server stores of a password (RFC 5803), so that no log can show the password. */
async function computeVerifier(
  password: string,
  salt: Uint8Array<ArrayBuffer>,
  iterations: number,
): Promise<string> {
  const { subtle } = crypto;
  const hash = "SHA-256";
  const secret = await subtle
    .importKey("raw", encodeText(password).slice(), "PBKDF2", false, ["deriveKey"]);
  const salted = await subtle.deriveKey(
    { name: "PBKDF2", hash, salt, iterations },
    secret,
    { name: "HMAC", hash, length: 256 },
    false,
    ["sign"],
  );
  const sign = (text: string) => subtle.sign("HMAC", salted, encodeText(text).slice());
  const keys = [await subtle.digest(hash, await sign("Client Key")), await sign("Server Key")]
    .map((key) => new Uint8Array(key).toBase64());
  return `SCRAM-SHA-256$${iterations}:${salt.toBase64()}$${keys.join(":")}`;
}
