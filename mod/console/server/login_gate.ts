/** Admits named logins, which it reads from the tree through the API. @module */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { CONSOLE_LOGINS_FILE } from "../../base/tree_paths.ts";
import { type Login, LOGIN_NAME, parseLogins } from "../state/logins.ts";
import { isPassword, mustHaveRoomToHash, NO_HASH } from "../state/password.ts";
import { Attempts, networkOf } from "./attempts.ts";
import type { Api, Credentials, Gate, Session } from "./gate.ts";
import { refusalIn, TooManyAttempts } from "./responses.ts";
import { readToken, signToken } from "./session_token.ts";
import { SharedReads } from "./shared_reads.ts";

export const SESSION_MS = 12 * 3_600_000;
const API_MS = 10_000;
/** How long a login waits for its network to be stored. */
const SHARE_MS = 2000;
/** Wrong passwords are logged at most this often, so that they cannot flush the event record. */
const TELL_MS = 60_000;
/** How many sessions that ended without a quorum this process remembers. */
const ENDED_HERE_MAX = 10_000;

export interface LoginGateParts {
  readonly api: Api;
  /** Signs the sessions; the same on every node. */
  readonly key: Uint8Array;
  /** Logs an event. */
  readonly tell: (text: string) => void;
  /** Returns the time in milliseconds since 1970. */
  readonly now: () => number;
}

/** The logins as this node has them. */
interface Copy {
  readonly logins: readonly Login[];
  readonly isQuorate: boolean;
}

export class LoginGate implements Gate {
  readonly #parts: LoginGateParts;
  readonly #attempts = new Attempts();
  readonly #reads: SharedReads<Copy>;
  readonly #endedHere = new Set<string>();
  #failures = { untold: 0, toldAt: -Infinity };

  constructor(parts: LoginGateParts) {
    this.#parts = parts;
    this.#reads = new SharedReads(parts.now);
  }

  async sessionOf(token: string, isForChange: boolean): Promise<Session> {
    const { logins, isQuorate } = await this.#recent();
    let found = this.#read(token, logins);
    // This node's copy may be behind, or cut off from a majority that has revoked the login.
    if (isForChange && found.login.role === "change") {
      if (!isQuorate) throw noQuorum();
      found = this.#read(token, (await this.#copy("quorum")).logins);
    }
    return { name: found.login.name, role: found.login.role, expires: found.session.expires };
  }

  async logIn({ name, password }: Credentials, from: string): Promise<Session & { token: string }> {
    const { key, now, tell } = this.#parts;
    if (!LOGIN_NAME.test(name)) throw badLogin();
    const { logins, isQuorate } = await this.#recent();
    const network = networkOf(from);
    const isKnown = logins.some((each) => each.name === name && each.networks?.includes(network));
    if (isKnown) this.#attempts.trust(name, from);
    mustHaveRoomToHash();
    const waitMs = this.#attempts.begin(name, from, now());
    if (waitMs > 0) throw new TooManyAttempts(waitMs);
    const login = (await this.#copy("local")).logins.find((each) => each.name === name);
    // An unknown name takes as long as a known one, and gets the same answer.
    if (!await isPassword(password, login?.hash ?? NO_HASH) || login === undefined) {
      this.#noteFailure(from);
      throw badLogin();
    }
    this.#attempts.succeed(name, from);
    if (!isKnown && isQuorate) await this.#shareNetwork(name, network);
    this.#reads.forget();
    tell(`${name} logged in to the console from ${from}`);
    const id = toHex(crypto.getRandomValues(new Uint8Array(8)));
    const expires = now() + SESSION_MS;
    return { name, role: login.role, expires, token: signToken(key, login, { id, expires }) };
  }

  /** The session ends on this node even if the others cannot be told. */
  async logOut(token: string): Promise<void> {
    const { logins } = await this.#recent();
    const { login, session } = this.#read(token, logins);
    const [oldest = ""] = this.#endedHere;
    if (this.#endedHere.size >= ENDED_HERE_MAX) this.#endedHere.delete(oldest);
    this.#endedHere.add(session.id);
    const response = await this.#parts.api({
      method: "POST",
      path: `/v1/console/logins/${login.name}/revoke`,
      headers: { "Pentad-Login": login.name, "Pentad-Reason": "logged out" },
      body: encodeText(JSON.stringify({ session })),
      signal: AbortSignal.timeout(API_MS),
    });
    if (!response.ok) throw await refusalIn(response);
    await response.body?.cancel();
  }

  /** If this fails, the login succeeds anyway, and the next one tries again. */
  async #shareNetwork(name: string, network: string): Promise<void> {
    const response = await this.#parts.api({
      method: "POST",
      path: `/v1/console/logins/${name}/networks`,
      headers: { "Pentad-Login": name, "Pentad-Reason": "logged in from a new address" },
      body: encodeText(JSON.stringify({ network })),
      signal: AbortSignal.timeout(SHARE_MS),
    }).catch(() => null);
    await response?.body?.cancel().catch(() => {});
  }

  #read(token: string, logins: readonly Login[]): NonNullable<ReturnType<typeof readToken>> {
    const found = readToken(token, { key: this.#parts.key, logins, now: this.#parts.now() });
    if (found !== null && !this.#endedHere.has(found.session.id)) return found;
    const why = token === ""
      ? "the request has no token"
      : "the session has expired or was revoked";
    throw new ProblemError("console.login-required", why);
  }

  #recent(): Promise<Copy> {
    return this.#reads.get("logins", () => this.#copy("local"));
  }

  async #copy(read: "local" | "quorum"): Promise<Copy> {
    const path = `/v1/config/${CONSOLE_LOGINS_FILE}?read=${read}`;
    const signal = AbortSignal.timeout(API_MS);
    const response = await this.#parts.api({ method: "GET", path, signal }).catch(() => null);
    const isQuorate = response?.headers.get("Pentad-Quorate") === "true";
    if (response?.ok) return { logins: parseLogins(await response.bytes()), isQuorate };
    const refusal = response && await refusalIn(response);
    if (refusal?.problem.code === "config.not-found") return { logins: [], isQuorate };
    if (read === "quorum") throw refusal ?? noQuorum();
    // The client is not known yet, so it learns nothing about the node.
    throw new ProblemError("node.unreachable", "the console cannot read the logins now");
  }

  /** Leaves out the name, because people type their password there by mistake. */
  #noteFailure(from: string): void {
    const [now, untold] = [this.#parts.now(), this.#failures.untold + 1];
    this.#failures.untold = untold;
    if (Math.abs(now - this.#failures.toldAt) < TELL_MS) return;
    this.#failures = { untold: 0, toldAt: now };
    const what = untold === 1 ? "a wrong login" : `${untold} wrong logins, most recently`;
    this.#parts.tell(`the console refused ${what} from ${from}`);
  }
}

function badLogin(): ProblemError {
  return new ProblemError("console.bad-login", "the name or the password is wrong");
}

function noQuorum(): ProblemError {
  const why = "it cannot ask a majority whether your login is still valid; use the command line";
  return new ProblemError("config.no-quorum", why);
}
