/** This host's users and groups. @module */
import {
  type Account,
  type HostView,
  isPerson,
  needAccount,
} from "../../../base/requirements/compare.ts";
import type { Outline } from "../../../base/requirements/inspector_calls.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { isAbsence, smallText } from "../fs/files.ts";
import { walkTree } from "./files.ts";
import type { Sample } from "./sample.ts";
import { runForLines } from "./units.ts";

/** `protect` reads the owners of all files once. A new owner nearly always shows near the top. */
const FILES_PER_DIRECTORY = 200;
/** systemd lends these IDs to units with `DynamicUser=`. */
const DYNAMIC = { min: 61_184, max: 65_519 } as const;
const TABLE_BYTES_MAX = 64 * 1024 ** 2;

/** Throws if the file cannot be read, because it must not pass for an empty one. */
export function readTable(name: "passwd" | "group" | "shadow"): readonly string[][] {
  try {
    return smallText(`/etc/${name}`, TABLE_BYTES_MAX).split("\n").map((line) => line.split(":"));
  } catch (error) {
    if (isAbsence(error)) return [];
    throw error;
  }
}

/** Returns the rows by name and by ID: the local ones, and those of `keys` from a directory service. */
async function indexTable(table: "passwd" | "group", keys: readonly string[]) {
  const index = new Map<string, readonly string[]>();
  const add = (row: readonly string[]) => {
    const [name = "", , id] = row;
    if (id === undefined || (Number(id) >= DYNAMIC.min && Number(id) <= DYNAMIC.max)) return;
    for (const key of [name, id]) if (!index.has(key)) index.set(key, row);
  };
  readTable(table).forEach(add);

  const unknown = [...new Set(keys)].filter((key) => !index.has(key));
  const more = unknown.length === 0 ? [] : await runForLines("getent", table, "--", ...unknown);
  for (const line of more) add(line.split(":"));
  return index;
}

/** Returns a function that finds any local account, and those among `wanted` from elsewhere. */
export async function indexAccounts(wanted: readonly Account[]): Promise<HostView["findAccount"]> {
  const listNames = (type: string) => wanted.flatMap((each) => each.type === type ? each.name : []);
  const users = await indexTable("passwd", listNames("user"));
  const primary = listNames("user").flatMap((name) => users.get(name)?.[3] ?? []);
  const groups = await indexTable("group", [...listNames("group"), ...primary]);
  const memberships = Map.groupBy(
    readTable("group").flatMap(([name, , id = "", members = ""]) =>
      members.split(",").map((user) => ({ name, id, user }))
    ),
    ({ user }) => user,
  );

  return (type, key) => {
    const row = (type === "user" ? users : groups).get(key);
    if (row === undefined) return null;
    const [name = "", , id = "", gid = "", , home = "", shell = ""] = row;
    const account = { kind: "account", type, name, id, groups: "" } as const;
    if (type !== "user") return account;

    // Whether a person may use sudo or the printer is each host's own affair.
    const own = memberships.get(name)?.filter((each) => !isPerson(id) || isPerson(each.id)) ?? [];
    const group = groups.get(gid)?.[0] ?? gid;
    return { ...account, groups: own.map((each) => each.name).join(), group, home, shell };
  };
}

/** Its processes' accounts must exist. The owners of its files must also have the same IDs. */
export function findAccountNeeds({ directories }: Outline, sample: Sample): Requirement[] {
  const files = directories.filter(({ hasForeignOwners }) => !hasForeignOwners)
    .flatMap(({ path }) => [...walkTree(path, FILES_PER_DIRECTORY)]);
  const listOwners = (field: "uid" | "gid") => [...new Set(files.map(({ info }) => info[field]))];
  return [
    ...listOwners("uid").map((id) => needAccount("user", `${id}`)),
    ...listOwners("gid").map((id) => needAccount("group", `${id}`)),
    ...[...sample.users].map((id) => needAccount("user", id, "")),
    ...[...sample.groups].map((id) => needAccount("group", id, "")),
  ];
}

export function listHomeDirectories(): readonly string[] {
  return readTable("passwd").flatMap(([, , id = "", , , home]) =>
    isPerson(id) && home ? [home] : []
  );
}

/** For a service at which the host's people log in, or get mail. */
export function needPeople({ withPasswords }: { readonly withPasswords: boolean }): Requirement[] {
  const listNames = (table: "passwd" | "group") =>
    readTable(table).flatMap(([name = "", , id = ""]) => isPerson(id) ? [name] : []);
  const users = listNames("passwd");
  return [
    ...users.map((name) => needAccount("user", name)),
    ...listNames("group").map((name) => needAccount("group", name)),
    ...withPasswords ? users.map((name) => ({ kind: "password", name, digest: "" } as const)) : [],
  ];
}
