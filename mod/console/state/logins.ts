/** `priv/console-logins.json`: who may log in to the console. Pure. @module */
import { fieldsIn } from "./settings.ts";

export const ROLES = ["view", "change"] as const;
export type Role = typeof ROLES[number];

export const LOGIN_NAME = /^[A-Za-z0-9][\w.@-]{0,63}$/;
export const LOGINS_MAX = 100;
/** If a login has logged out of more sessions than this, all its sessions end instead. */
export const ENDED_MAX = 100;
/** A login remembers this many networks, the newest ones. */
export const NETWORKS_MAX = 16;
/** An ended session is remembered for this long after it expires, because clocks differ. */
const CLOCK_SLACK_MS = 86_400_000;

export interface Login {
  readonly name: string;
  readonly role: Role;
  /** See `password.ts`. */
  readonly hash: string;
  /** A random value that is part of every session's signature. Replacing it ends them all. */
  readonly stamp: string;
  /** The sessions that were ended by logging out. */
  readonly ended: readonly SessionName[];
  /** Where its password has come from; see `attempts.ts`. Version 0.2.0 keeps and ignores it. */
  readonly networks?: readonly string[];
}

export interface SessionName {
  readonly id: string;
  /** When the session expires, in milliseconds since 1970. */
  readonly expires: number;
}

/** Returns the valid logins. A damaged file or entry admits nobody. */
export function parseLogins(bytes: Uint8Array | null): readonly Login[] {
  const { logins } = fieldsIn(bytes);
  return Array.isArray(logins) ? logins.filter(isLogin) : [];
}

export function printLogins(logins: readonly Login[]): string {
  return JSON.stringify({ logins }, null, 2) + "\n";
}

function isLogin(value: unknown): value is Login {
  const { name, role, hash, stamp, ended, networks = [] } = Object(value);
  return typeof name === "string" && LOGIN_NAME.test(name) && ROLES.includes(role) &&
    typeof hash === "string" && typeof stamp === "string" && Array.isArray(ended) &&
    Array.isArray(networks) &&
    ended.every((each) => typeof each?.id === "string" && typeof each.expires === "number");
}

/** Ends one session of a login, or all of them if `session` is null. `stamp` is a new one. */
export function withSessionEnded(
  login: Login,
  session: SessionName | null,
  { now, stamp }: { readonly now: number; readonly stamp: string },
): Login {
  if (login.ended.some(({ id }) => id === session?.id)) return login;
  const ended = login.ended.filter(({ expires }) => expires + CLOCK_SLACK_MS > now);
  if (session === null || ended.length >= ENDED_MAX) return { ...login, stamp, ended: [] };
  return { ...login, ended: [...ended, session] };
}

/** Notes that a login's password has come from a network. */
export function withNetwork(login: Login, network: string): Login {
  const { networks = [] } = login;
  if (networks.includes(network)) return login;
  return { ...login, networks: [...networks, network].slice(-NETWORKS_MAX) };
}
