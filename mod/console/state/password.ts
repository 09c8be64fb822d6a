/** Hashes passwords with scrypt (RFC 7914), one at a time and outside the calling thread. @module */
import { equalSecrets } from "../../base/codec/seal.ts";
import { fromHex, toHex } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { nodeCrypto } from "./node_crypto.ts";

/** A hash takes 128 * 2^`log2N` * `r` bytes of memory, and passes over them `p` times. */
export interface Cost {
  readonly log2N: number;
  readonly r: number;
  readonly p: number;
}

/** 32 MiB, and a few tenths of a second. */
const COST: Cost = { log2N: 15, r: 8, p: 3 };
/** A stored hash that asks for more memory than this matches no password. */
const MEMORY_BYTES_MAX = 256 * 1024 * 1024;
const SALT_BYTES = 16;
const HASH_BYTES = 32;
/** How many hashes may be running or waiting. */
export const HASHES_MAX = 8;
const FORM = /^scrypt\$(\d{1,2})\$(\d{1,2})\$(\d{1,2})\$([0-9a-f]{32})\$([0-9a-f]{64})$/;

/** Matches no password, and takes as long to find that out as a real hash. */
export const NO_HASH = printHash(COST, new Uint8Array(SALT_BYTES), new Uint8Array(HASH_BYTES));

let last: Promise<unknown> = Promise.resolve();
let open = 0;

/** Returns the text to store. It includes the cost, so a later version can raise that. */
export async function hashPassword(password: string, cost = COST): Promise<string> {
  const salt = crypto.getRandomValues(new Uint8Array(SALT_BYTES));
  return printHash(cost, salt, await inTurn(() => derive(password, salt, cost)));
}

export async function isPassword(password: string, stored: string): Promise<boolean> {
  const [, log2N, r, p, saltText = "", hashText = ""] = FORM.exec(stored) ?? [];
  const [salt, hash] = [fromHex(saltText), fromHex(hashText)];
  if (log2N === undefined || salt === null || hash === null) return false;
  const cost = { log2N: Number(log2N), r: Number(r), p: Number(p) };
  const derived = await inTurn(() => derive(password, salt, cost).catch(() => null));
  return derived !== null && equalSecrets(derived, hash);
}

/** Throws `api.busy` if no further hash may wait. */
export function mustHaveRoomToHash(): void {
  if (open < HASHES_MAX) return;
  throw new ProblemError("api.busy", `${HASHES_MAX} passwords are waiting to be checked`);
}

function inTurn<T>(work: () => Promise<T>): Promise<T> {
  mustHaveRoomToHash();
  open++;
  const result = last.then(work).finally(() => open--);
  last = result.catch(() => {});
  return result;
}

function derive(password: string, salt: Uint8Array, { log2N, r, p }: Cost): Promise<Uint8Array> {
  const options = { N: 2 ** log2N, r, p, maxmem: MEMORY_BYTES_MAX };
  return new Promise((resolve, reject) => {
    // A browser and a terminal may encode the same accented letter differently.
    nodeCrypto().scrypt(password.normalize("NFC"), salt, HASH_BYTES, options, (error, key) => {
      if (error) reject(error);
      else resolve(new Uint8Array(key));
    });
  });
}

function printHash({ log2N, r, p }: Cost, salt: Uint8Array, hash: Uint8Array): string {
  return ["scrypt", log2N, r, p, toHex(salt), toHex(hash)].join("$");
}
