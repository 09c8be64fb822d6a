/** What the console's server needs from outside: who is admitted, and the daemon's API. @module */
import type { Role } from "../state/logins.ts";

/** Somebody who is admitted. */
export interface Session {
  /** The login; null for the link that `pentad page` prints. */
  readonly name: string | null;
  readonly role: Role;
  /** In milliseconds since 1970; null if the session lasts as long as the server. */
  readonly expires: number | null;
}

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** Decides who is admitted. Each method throws a ProblemError to refuse. */
export interface Gate {
  /** With `isForChange`, the answer accounts for every revocation that has been acknowledged. */
  sessionOf(token: string, isForChange: boolean): Promise<Session>;
  /** `from` is the client's IP address. */
  logIn(credentials: Credentials, from: string): Promise<Session & { readonly token: string }>;
  logOut(token: string): Promise<void>;
}

export interface ApiRequest {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | undefined;
  readonly signal: AbortSignal;
}

/** Sends a request to the daemon. Throws a ProblemError only if there is no response. */
export type Api = (request: ApiRequest) => Promise<Response>;
