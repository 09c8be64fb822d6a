/**
 * The table of stored files agrees with the code, with each release and with the manual. What really
 * gets written is compared with it in every test of an operation (`tests/operations/interrupted/pair.ts`),
 * and after the trials of all features (`tests/daemon/states`, `tests/twin/states`).
 */
import assert from "node:assert/strict";
import { buildName, RELEASES } from "../../../mod/base/build/build.ts";
import type { StoredFile } from "../../../mod/base/stored/stored_file.ts";
import { findFirstRelease, STORED_FILES } from "../../../mod/base/stored/table.ts";
import { FORMATS, readFormats, upgradeFault } from "../../../mod/base/text/formats.ts";
import { ran } from "../../../scripts/lab/shell.ts";
import { isSkipped } from "../../support/skip.ts";
import { findStoredFile, findUndeclared } from "./declared.ts";

const ROOT = new URL("../../../", import.meta.url).pathname;
const TABLE = "mod/base/stored";
const ALL_FILES = Object.values(STORED_FILES).flat();
/** The code in these places names the files of Proxmox VE, which pentad only serves or imports. */
const FOREIGN = ["mod/config/fuse/virtual", "mod/cli/import", "mod/proxmox/ipc"];
/** A file of Proxmox VE that adoption leaves alone, and another name of a file in the mount. */
const NOT_STORED = ["ha/fence.cfg", "priv/pentad-notifications.cfg"];

function git(...words: readonly string[]) {
  return ran(["git", "-C", ROOT, ...words]);
}

const { code } = await git("cat-file", "-e", RELEASES[0].build);
const missing = code === 0 ? null : "the repository lacks the commits of the releases";

function listSources(folder: string): string[] {
  return [...Deno.readDirSync(ROOT + folder)].flatMap(({ name, isDirectory }) => {
    const path = `${folder}/${name}`;
    if (isDirectory) return [...FOREIGN, TABLE].includes(path) ? [] : listSources(path);
    return name.endsWith(".ts") ? [path] : [];
  });
}

Deno.test("a file without an entry is named, and a declared or temporary one is not", () => {
  const shared = ["ha/disks/shop", "priv/database-shop.json", "ha/disks.json", "priv/new.json"];
  assert.deepEqual(findUndeclared("tree", shared), [
    '"ha/disks.json" needs an entry in mod/base/stored/tree_files.ts',
    '"priv/new.json" needs an entry in mod/base/stored/tree_files.ts',
  ]);
  assert.deepEqual(findUndeclared("state", ["node.json", "node.json.new", "nodexjson"]), [
    '"nodexjson" needs an entry in mod/base/stored/state_files.ts',
  ]);
});

Deno.test("no entry is hidden by an earlier one", () => {
  for (const place of ["tree", "state"] as const) {
    for (const file of STORED_FILES[place]) assert.equal(findStoredFile(place, file.path), file);
  }
});

Deno.test("each path that the code spells out has an entry", () => {
  const faults = listSources("mod").flatMap((source) => {
    const text = Deno.readTextFileSync(ROOT + source).replaceAll(/^\s*(\/?\*|\/\/).*/gm, "");
    const find = (pattern: RegExp) => [...text.matchAll(pattern)].map(([path]) => path);
    const shared = find(/(?<=["`])(ha|priv)\/[\w./-]+(?=["`$])/g);
    const own = find(/(?<=(\bstate|stateDirectory)\}\/)[\w.-]+/g);

    // A path may also be that of a folder.
    const isFile = (place: "tree" | "state") => (path: string) =>
      !NOT_STORED.includes(path) && findStoredFile(place, `${path}/name`) === undefined;
    return [
      ...findUndeclared("tree", shared.filter(isFile("tree"))),
      ...findUndeclared("state", own.filter(isFile("state"))),
    ].map((fault) => `${source}: ${fault}`);
  });
  assert.deepEqual(faults, []);
});

Deno.test("each reader exists", () => {
  for (const reader of ALL_FILES.flatMap(({ reader }) => reader ?? [])) {
    const [module, name = "\\w+"] = reader.split("#");
    const text = Deno.readTextFileSync(`${ROOT}mod/${module}`);
    assert.ok(new RegExp(`(function\\*?|class) ${name}\\b`).test(text), reader);
  }
});

/** Returns the longest fixed part of the first two names in a path, which the sources spell out. */
function findSpelling({ path }: StoredFile): string {
  const parts = path.split("/", 2).join("/").split(/\/?\*/);
  return parts.toSorted((a, b) => b.length - a.length)[0] ?? "";
}

for (const [age, release] of RELEASES.entries()) {
  const name = `${
    buildName(release)
  } has the files below /etc/pve that the table says, and no more`;
  Deno.test(name, { ignore: isSkipped(name, missing) }, async () => {
    const patterns = STORED_FILES.tree.flatMap((file) => ["-e", findSpelling(file)]);
    // The first release lists the files of Proxmox VE in a module that has moved since.
    const others = [...FOREIGN, "mod/config/fuse/versions.ts"].map((path) => `:!${path}`);
    const { out } = await git(
      "grep",
      "-hF",
      ...patterns,
      release.build,
      "--",
      "mod/*.ts",
      ...others,
    );

    const found = STORED_FILES.tree.filter((file) => out.includes(findSpelling(file)));
    const declared = STORED_FILES.tree.filter((file) =>
      RELEASES.slice(0, age + 1).some((each) => each === findFirstRelease(file))
    );
    assert.deepEqual(found.map(({ path }) => path), declared.map(({ path }) => path));
  });
}

for (const release of RELEASES) {
  const name = `the formats of ${buildName(release)} allow the upgrade, and the way back`;
  Deno.test(name, { ignore: isSkipped(name, missing) }, async () => {
    const { out } = await git("grep", "-hA9", "^export const FORMATS: Formats", release.build);
    const versions = [...out.matchAll(/^ +(\w+): (\d+),$/gm)].map(([, key, n]) => [key, Number(n)]);
    const released = readFormats(Object.fromEntries(versions));

    assert.ok(released !== null, out);
    assert.equal(upgradeFault(released, FORMATS), null);
    assert.equal(upgradeFault(FORMATS, released), null);
  });
}

function printTable(files: readonly StoredFile[]): string {
  const rows = files.map((file) => {
    const { path, holds, version = 1, since, reader, feature } = file;
    const note = "olderVersion" in file ? file.olderVersion : "";
    return [
      path.includes(" ") ? path : `\`${path}\``,
      holds.replace("/etc/pve", "`$&`"),
      version,
      since,
      reader === null ? "none" : `\`${reader}\``,
      feature === undefined ? note : "is refused",
    ];
  });
  const head = ["file", "contents", "version", "since", "reader", "an older version"];
  const [first, ...rest] = [head, ...rows].map((cells) => `| ${cells.join(" | ")} |`);
  return [first, `|${"---|".repeat(head.length)}`, ...rest].join("\n");
}

Deno.test("the manual prints the table; `-- --update` rewrites the page", () => {
  const path = `${ROOT}docs/reference/formats.md`;
  const page = Deno.readTextFileSync(path);
  const tables = Object.values(STORED_FILES).map(printTable);
  const expected = page.replaceAll(/^\| file \|.*(\n\|.*)*/gm, () => tables.shift() ?? "");
  assert.deepEqual(tables, []);

  if (Deno.args.includes("--update")) Deno.writeTextFileSync(path, expected);
  else assert.equal(page, expected);
});
