/**
 * A session is a signed token, and no node stores it. So every node accepts it, and logging in
 * needs no quorum. Pure.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { equalSecrets, hmac } from "../../base/codec/seal.ts";
import type { Login, SessionName } from "../state/logins.ts";

const FORM = /^([^~]{1,64})~([0-9a-f]{16})~(\d{1,15})~[0-9a-f]{64}$/;

/** `key` is derived from the cluster key, so the files in the tree do not suffice to sign. */
export function signToken(key: Uint8Array, login: Login, { id, expires }: SessionName): string {
  const claim = `${login.name}~${id}~${expires}`;
  return `${claim}~${toHex(hmac(key, encodeText(`${claim}~${login.stamp}`)))}`;
}

export interface TokenContext {
  readonly key: Uint8Array;
  readonly logins: readonly Login[];
  readonly now: number;
}

/** Returns the session that a token stands for; null if it is forged, expired or revoked. */
export function readToken(
  token: string,
  { key, logins, now }: TokenContext,
): { readonly login: Login; readonly session: SessionName } | null {
  const [, name, id = "", expires] = FORM.exec(token) ?? [];
  const login = logins.find((each) => each.name === name);
  if (login === undefined) return null;
  const session = { id, expires: Number(expires) };
  if (!equalSecrets(encodeText(token), encodeText(signToken(key, login, session)))) return null;
  if (session.expires <= now) return null;
  return login.ended.some((each) => each.id === id) ? null : { login, session };
}
