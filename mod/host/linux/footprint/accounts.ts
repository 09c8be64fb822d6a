/** This host's users and groups. @module */
import { type Account, isPerson, needAccount } from "../../../base/requirements/compare.ts";
import type { Outline } from "../../../base/requirements/inspector_calls.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { readText, walkTree } from "./files.ts";
import type { Sample } from "./sample.ts";
import { runForLines } from "./units.ts";

const TABLES = { user: "passwd", group: "group" } as const;
/** `protect` reads the owners of all files once. A new owner nearly always shows near the top. */
const FILES_PER_DIRECTORY = 200;
/** systemd lends these IDs to units with `DynamicUser=`. */
const DYNAMIC = { min: 61_184, max: 65_519 } as const;

export function readTable(name: "passwd" | "group" | "shadow"): readonly string[][] {
  return readText(`/etc/${name}`).split("\n").map((line) => line.split(":"));
}

/** Returns the local accounts, and those among `wanted` that a directory service knows. */
export async function listAccounts(wanted: readonly Account[]): Promise<readonly Account[]> {
  const groups = readTable("group");
  const accounts: Account[] = [];
  for (const [type, table] of Object.entries(TABLES)) {
    const local = readTable(table);
    const unknown = wanted.flatMap((each) => each.type === type ? [each.name] : [])
      .filter((key) => !local.some(([name, , id]) => key === name || key === id));
    const more = unknown.length === 0 ? [] : await runForLines("getent", table, "--", ...unknown);
    for (const [name = "", , id] of [...local, ...more.map((line) => line.split(":"))]) {
      if (id === undefined || (Number(id) >= DYNAMIC.min && Number(id) <= DYNAMIC.max)) continue;
      // Whether a person may use sudo or the printer is each host's own affair.
      const own = groups.filter(([, , gid = "", members = ""]) =>
        type === "user" && members.split(",").includes(name) && (!isPerson(id) || isPerson(gid))
      );
      accounts.push({ kind: "account", type, name, id, groups: own.map(([each]) => each).join() });
    }
  }
  return accounts;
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
