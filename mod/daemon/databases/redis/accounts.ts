/**
 * pentad's accounts in Redis, which no change of another account affects. The followers have one of
 * their own, because CONFIG GET and CONFIG REWRITE reveal its password. Pure.
 *
 * @module
 */
import { toHex } from "../../../base/codec/bytes.ts";
import { deriveKey } from "../../../base/codec/seal.ts";
import { REDIS_ACCOUNTS } from "../../../ha/mod.ts";
import { hashPassword, type RedisConfig, type Settings } from "./config.ts";
import type { Command } from "./connection.ts";

const BORROWED_MAX = 8;

export interface Account {
  readonly name: string;
  readonly password: string;
  readonly rules: readonly string[];
}

export type Accounts = Readonly<Record<keyof typeof REDIS_ACCOUNTS, Account>>;

/** The arguments of AUTH; empty if the server needs none. */
export type Login = readonly string[];

/** All nodes have the cluster key, so the passwords need not be stored or sent. */
export function deriveAccounts(clusterKey: Uint8Array, database: string): Accounts {
  const derive = (name: string, rights: readonly string[]) => {
    const password = toHex(deriveKey(clusterKey, `pentad redis ${name} ${database}`));
    return { name, password, rules: ["on", hashPassword(password), ...rights] };
  };
  return {
    daemon: derive(REDIS_ACCOUNTS.daemon, ["~*", "+@all"]),
    replication: derive(REDIS_ACCOUNTS.replication, ["+psync", "+replconf", "+ping"]),
  };
}

export function formatCreation({ name, rules }: Account): Command {
  return ["acl", "setuser", name, "reset", ...rules];
}

export function hasAccount(settings: Settings, { name, rules }: Account): boolean {
  const present = settings.get(`user ${name}`)?.split(" ") ?? [];
  return rules.every((rule) => present.includes(rule));
}

/** Returns the administrators' logins that the files spell out. */
export function findLogins({ directives }: RedisConfig): readonly Login[] {
  return directives
    .filter(({ name, words }) =>
      name === "user" && words.some((word) => /^(\+@all|allcommands)$/i.test(word))
    )
    .flatMap(({ words: [user = "", ...rules] }) =>
      rules.filter((rule) => rule.startsWith(">")).map((rule) => [user, rule.slice(1)])
    ).slice(0, BORROWED_MAX);
}
