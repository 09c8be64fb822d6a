/**
 * Both ends of `pentad service fetch`. A file qualifies only if nobody but root can make its path
 * lead elsewhere, so the work by name is safe. The archive passes through the tree, whose history
 * would keep it, and is therefore encrypted.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { deriveKey, NONCE_BYTES, open, seal } from "../../../base/codec/seal.ts";
import {
  FETCHED_FILE_BYTES_MAX,
  isFetchablePath,
  PASSWORD_PREFIX,
  REPLACED_FOLDER,
} from "../../../base/requirements/fetchable.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { run } from "../data/programs.ts";
import { nullIfAbsent } from "../fs/off_thread.ts";
import { isRedirectable, openDirectory } from "../fs/resolver.ts";
import { commandOf } from "../system/command.ts";
import { readTable } from "./accounts.ts";
import { cacheByFile, statFile } from "./files.ts";

/** The hosts may number their accounts differently, so an owner goes by name if it has one. */
interface Attributes {
  readonly path: string;
  readonly user: string;
  readonly group: string;
  readonly mode: number;
}

interface PackedFile extends Attributes {
  readonly base64: string;
  readonly modifiedAt: number;
  readonly isPublic: boolean;
  readonly parents: readonly Attributes[];
}

interface Archive {
  readonly files: readonly PackedFile[];
  readonly passwords: readonly { readonly name: string; readonly hash: string }[];
}

/** Adds the owner to the requirement for a file that this host would hand out. */
export async function markFetchable(need: Requirement): Promise<Requirement> {
  if (need.kind !== "file" && need.kind !== "content") return need;
  const owner = await readFetchableOwner(need.path)?.catch(() => null);
  return owner ? { ...need, owner } : need;
}

const readFetchableOwner = cacheByFile(async (path) => {
  if (!await isFetchable(path)) return null;
  const { user, group } = readAttributes(path);
  return `${user}:${group}`;
});

async function isFetchable(path: string): Promise<boolean> {
  if (!isFetchablePath(path) || await isRedirectable(path)) return false;
  const info = await Deno.stat(path).catch(() => null);
  return info?.isFile === true && info.size <= FETCHED_FILE_BYTES_MAX &&
    isFetchablePath(await Deno.realPath(path).catch(() => ""));
}

/** Returns the encrypted archive of some paths and passwords. */
export async function packItems(items: readonly string[], key: Uint8Array): Promise<string> {
  const names = items.filter((item) => item.startsWith(PASSWORD_PREFIX))
    .map((item) => item.slice(PASSWORD_PREFIX.length));
  const archive: Archive = {
    files: await Array.fromAsync(items.filter((item) => item.startsWith("/")), packFile),
    passwords: names.map((name) => ({ name, hash: readPassword(name) })),
  };
  const unset = archive.passwords.find(({ hash }) => !hash.startsWith("$"));
  if (unset !== undefined) throw new Error(`The user ${unset.name} has no password`);

  const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
  const sealed = seal(prepareCipher(key, nonce), Buffer.from(JSON.stringify(archive)));
  return Buffer.concat([nonce, sealed]).toString("base64");
}

/** Installs what {@link packItems} has returned. Checks all of it first, and may be repeated. */
export async function installItems(text: string, key: Uint8Array): Promise<null> {
  const bytes = Buffer.from(text, "base64");
  const plain = open(
    prepareCipher(key, bytes.subarray(0, NONCE_BYTES)),
    bytes.subarray(NONCE_BYTES),
  );
  if (plain === null) throw new Error("The cluster's key has changed in the meantime");
  const { files, passwords }: Archive = JSON.parse(Buffer.from(plain).toString());

  for (const file of files) await checkTarget(file);
  for (const { name } of passwords) readPassword(name);

  for (const file of files) await installFile(file);
  if (passwords.length > 0) await setPasswords(passwords);
  if (files.some(({ path }) => path.includes("/systemd/"))) await run("systemctl", "daemon-reload");
  for (const { path } of files.filter((each) => each.path.startsWith("/etc/tmpfiles.d/"))) {
    await run("systemd-tmpfiles", "--create", path);
  }
  return null;
}

function prepareCipher(key: Uint8Array, nonce: Uint8Array) {
  return { key: deriveKey(key, "pentad fetch 1"), nonce, clear: new Uint8Array() };
}

async function packFile(path: string): Promise<PackedFile> {
  if (!await isFetchable(path)) {
    throw new Error(
      `${path} is no small file of a service, in a directory that only root can change`,
    );
  }
  const real = Deno.realPathSync(path);
  const attributes = readAttributes(path);
  return {
    ...attributes,
    base64: Buffer.from(Deno.readFileSync(path)).toString("base64"),
    modifiedAt: Number(Deno.statSync(path).mtime),
    isPublic: isOpenToAll([...listParents(real).map(readAttributes), attributes]),
    parents: listParents(path).map(readAttributes),
  };
}

async function checkTarget(file: PackedFile): Promise<void> {
  const { path } = file;
  const real = (await run("realpath", "-mz", "--", path)).slice(0, -1);
  if (await isRedirectable(path) || !isFetchablePath(real) || statFile(path)?.isFile === false) {
    throw new Error(`${path} leads elsewhere, or a user could make it do so`);
  }

  const parents = file.parents.map((each) =>
    statFile(each.path) ? readAttributes(each.path) : each
  );
  if (!file.isPublic && isOpenToAll([...parents, file])) {
    throw new Error(`Every user could read ${path}, unlike on the other host`);
  }
  for (const each of [...parents, file]) findOwner(each);
}

async function installFile(file: PackedFile): Promise<void> {
  for (const parent of file.parents.filter(({ path }) => statFile(path) === null)) {
    Deno.mkdirSync(parent.path, { mode: 0o700 });
    setAttributes(parent.path, parent);
  }
  await keepOriginal(file.path);

  // Neither cron nor a wildcard in a configuration takes a name that begins with a dot.
  const temporary = file.path.replace(/[^/]+$/, ".pentad-fetch");
  await Deno.remove(temporary).catch(nullIfAbsent);
  Deno.writeFileSync(temporary, Buffer.from(file.base64, "base64"), { mode: 0o600 });
  setAttributes(temporary, file);
  Deno.utimeSync(temporary, new Date(), new Date(file.modifiedAt));
  await run("sync", temporary);

  Deno.renameSync(temporary, file.path);
  await run("sync", ...listParents(file.path));
}

async function keepOriginal(path: string): Promise<void> {
  if (statFile(path) === null) return;
  using _folder = await openDirectory(REPLACED_FOLDER, { create: 0o700 });
  await run("cp", "--archive", "--parents", "--backup=numbered", path, REPLACED_FOLDER);
  await run("sync", "--file-system", REPLACED_FOLDER);
}

/** Throws unless the user is a local one, and not root. */
function readPassword(name: string): string {
  const id = readTable("passwd").find(([each]) => each === name)?.[2];
  if (id === undefined) throw new Error(`There is no local user ${name}`);
  if (Number(id) === 0) throw new Error("Each host keeps its own password for root");
  return readTable("shadow").find(([each]) => each === name)?.[1] ?? "";
}

/** Other users could read a hash in an argument, so chpasswd gets them as its input. */
async function setPasswords(passwords: Archive["passwords"]): Promise<void> {
  await keepOriginal("/etc/shadow");
  const child = commandOf(["chpasswd", "--encrypted"], { stdin: "piped", stdout: "null" }).spawn();
  const lines = passwords.map(({ name, hash }) => `${name}:${hash}\n`);
  await new Blob(lines).stream().pipeTo(child.stdin);
  if (!(await child.status).success) throw new Error("The passwords are refused; see the journal");
}

/** Leaves out the bits for set-user-ID and set-group-ID. */
function readAttributes(path: string): Attributes {
  const { uid, gid, mode } = Deno.statSync(path);
  const findName = (table: "passwd" | "group", id: string) =>
    readTable(table).find((fields) => fields[2] === id)?.[0] ?? id;
  return {
    path,
    user: findName("passwd", `${uid}`),
    group: findName("group", `${gid}`),
    mode: (mode ?? 0) & 0o777,
  };
}

function setAttributes(path: string, attributes: Attributes): void {
  Deno.chownSync(path, ...findOwner(attributes));
  Deno.chmodSync(path, attributes.mode);
}

/** Returns this host's IDs. A number must have no name here either, or a stranger would get the file. */
function findOwner({ path, user, group }: Attributes): [uid: number, gid: number] {
  const findId = (table: "passwd" | "group", owner: string) => {
    const [name, , id] = readTable(table).find((each) => [each[0], each[2]].includes(owner)) ?? [];
    if (name === undefined ? /^\d+$/.test(owner) : name === owner) return Number(id ?? owner);
    throw new Error(`${path} belongs to ${user}:${group}, but /etc/${table} has no ${owner}`);
  };
  return [findId("passwd", user), findId("group", group)];
}

function isOpenToAll(chain: readonly Attributes[]): boolean {
  return chain.every(({ mode }) => (mode & 0o007) !== 0);
}

/** Returns the directories above a path, the outermost first, without the root. */
function listParents(path: string): string[] {
  return [...path.matchAll(/(?<=.)\//gs)].map(({ index }) => path.slice(0, index));
}
