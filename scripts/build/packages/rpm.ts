/**
 * Builds an RPM package: version 4 of the format, as the RPM reference
 * manual describes it. The same input always produces the same bytes.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { concat, encodeText, Writer } from "../../../mod/base/codec/bytes.ts";
import {
  checksum,
  DESCRIPTION,
  filesOf,
  foldersOf,
  gzipped,
  MAINTAINER,
  NAME,
  noticesOf,
  type PackageFile,
  type PackageParts,
  SUMMARY,
} from "./content.ts";
import { safeRestart } from "./restart.ts";

/** Flags of a file that is documentation, and of one that is a licence. */
const [DOCUMENT, LICENCE_TEXT] = [2, 128];

/** The executable may have to unpack itself, and a minimal installation has no tar. */
const REQUIRED = ["coreutils", "gzip", "libgcc_s.so.1()(64bit)", "tar"];
/** What `join` and `protect` need. dnf skips those that no enabled repository has. */
const RECOMMENDED = [
  ...["device-mapper", "device-mapper-persistent-data"],
  ...["drbd84-utils", "e2fsprogs", "iproute", "kmod", "openssh-clients", "openssh-server"],
  ...["psmisc", "resource-agents", "restic", "rsync"],
];

const RELEASE = "1";
const LICENCE = "Apache-2.0";

/** Types of values in a header. */
const TYPE = { int16: 3, int32: 4, string: 6, binary: 7, strings: 8, translated: 9 } as const;

/** A value of a header, by its tag. */
type Entry = readonly [tag: number, type: keyof typeof TYPE, value: Value];
type Value = string | Uint8Array | readonly number[] | readonly string[];

/** Tags of the two headers; they mark the part that checksums cover. */
const SIGNATURES = 62;
const IMMUTABLE = 63;

/**
 * The comparison flags of a dependency, and the flag for a dependency that rpm itself satisfies.
 */
const [LESS, GREATER, EQUAL, RPMLIB] = [2, 4, 8, 0x1000000];
const SHA256 = 8;
const DIRECTORY = 0o040755;
const REGULAR = 0o100000;

/**
 * The scripts of the package. `$1` is the number of versions that are installed afterwards. The
 * node's resources keep running during a restart. An installation that was killed leaves the
 * program under a temporary name, which rpm never removes.
 */
const SCRIPTS = {
  after: `rm -f /usr/bin/pentad\\;*
/usr/bin/pentad install --no-start --quiet
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  if [ "$1" -gt 1 ]; then
${safeRestart("systemctl try-restart pentad.service", "    ")}
    systemctl try-restart pentad-witness.service || :
  else systemctl enable --now pentad.service || :
  fi
fi
`,
  beforeRemoval: `if [ "$1" -eq 0 ]; then
  if [ -d /run/systemd/system ]; then
    systemctl disable --now pentad.service pentad-witness.service || :
  fi
  /usr/bin/pentad uninstall --keep-files || :
fi
`,
  afterRemoval: `[ ! -d /run/systemd/system ] || systemctl daemon-reload || :
`,
};

/** The name of the package's file. */
export function rpmName({ version, machine }: PackageParts): string {
  return `${NAME}-${version}-${RELEASE}.${machine}.rpm`;
}

/** Returns the whole package. */
export function rpm(parts: PackageParts): Uint8Array {
  const licence: PackageFile = {
    path: `/usr/share/licenses/${NAME}/LICENSE`,
    data: encodeText(noticesOf(parts)),
    mode: 0o644,
  };
  const files = [...filesOf("rpm", parts), licence].sort((a, b) => a.path < b.path ? -1 : 1);
  // The package owns only pentad's own directories.
  const folders = foldersOf(files).filter((path) => path.endsWith(`/${NAME}`));
  const items: Item[] = [
    ...folders.map((path) => ({ path, data: new Uint8Array(0), mode: DIRECTORY })),
    ...files.map(({ path, data, mode }) => ({ path, data, mode: REGULAR | mode })),
  ].sort((a, b) => a.path < b.path ? -1 : 1);
  const plain = cpio(items, parts.seconds);
  const payload = gzipped(plain, 1);
  const header = headerOf(IMMUTABLE, [...about(parts, items), ...digests(plain, payload)]);
  const signatures = headerOf(SIGNATURES, [
    [269, "string", checksum("sha1", header)],
    [273, "string", checksum("sha256", header)],
    [1000, "int32", [header.length + payload.length]],
    [1004, "binary", new Uint8Array(createHash("md5").update(header).update(payload).digest())],
    [1007, "int32", [plain.length]],
  ]);
  const padding = new Uint8Array((8 - signatures.length % 8) % 8);
  return concat(lead(parts), signatures, padding, header, payload);
}

interface Item {
  readonly path: string;
  readonly data: Uint8Array;
  /** Type and permissions, as in stat(2). */
  readonly mode: number;
}

/** The beginning of the file, which only file(1) and old programs read. */
function lead({ version, machine }: PackageParts): Uint8Array {
  const name = encodeText(`${NAME}-${version}-${RELEASE}`);
  return new Writer(96).u32(0xedabeedb).u8(3).u8(0).u16(0).u16(machine === "x86_64" ? 1 : 19)
    .bytes(name).bytes(new Uint8Array(66 - name.length)).u16(1).u16(5).bytes(new Uint8Array(16))
    .finish();
}

function about(parts: PackageParts, items: readonly Item[]): readonly Entry[] {
  const { version, machine, seconds } = parts;
  const full = `${version}-${RELEASE}`;
  const needs = [
    ["/bin/sh", 0, ""],
    ["glibc", GREATER + EQUAL, "2.31"],
    ...REQUIRED.map((name) => [name, 0, ""] as const),
    ["rpmlib(CompressedFileNames)", RPMLIB + LESS + EQUAL, "3.0.4-1"],
    ["rpmlib(FileDigests)", RPMLIB + LESS + EQUAL, "4.6.0-1"],
    ["rpmlib(PayloadFilesHavePrefix)", RPMLIB + LESS + EQUAL, "4.0-1"],
  ] as const;
  const scripts = Object.values(SCRIPTS);
  return [
    [100, "strings", ["C"]],
    [1000, "string", NAME],
    [1001, "string", version],
    [1002, "string", RELEASE],
    [1004, "translated", `${SUMMARY.charAt(0).toUpperCase()}${SUMMARY.slice(1)}`],
    [1005, "translated", DESCRIPTION.join("\n")],
    [1006, "int32", [seconds]],
    [1007, "string", "localhost"],
    [1009, "int32", [items.reduce((sum, { data }) => sum + data.length, 0)]],
    [1014, "string", LICENCE],
    [1015, "string", MAINTAINER],
    [1016, "translated", "System/Clustering"],
    [1021, "string", "linux"],
    [1022, "string", machine],
    [1024, "string", scripts[0] ?? ""],
    [1025, "string", scripts[1] ?? ""],
    [1026, "string", scripts[2] ?? ""],
    ...aboutFiles(items, seconds),
    [1044, "string", `${NAME}-${full}.src.rpm`],
    [1047, "strings", [NAME]],
    [1048, "int32", needs.map(([, flags]) => flags)],
    [1049, "strings", needs.map(([name]) => name)],
    [1050, "strings", needs.map(([, , version]) => version)],
    [1064, "string", "4.14.0"],
    [1080, "int32", [seconds]],
    [1081, "strings", [`${MAINTAINER} - ${full}`]],
    [1082, "strings", ["- See CHANGELOG.md of the sources."]],
    ...[1086, 1087, 1088].map((tag): Entry => [tag, "string", "/bin/sh"]),
    [1112, "int32", [EQUAL]],
    [1113, "strings", [full]],
    [1124, "string", "cpio"],
    [1125, "string", "gzip"],
    [1126, "string", "9"],
    [5011, "int32", [SHA256]],
    [5046, "strings", RECOMMENDED],
    [5047, "strings", RECOMMENDED.map(() => "")],
    [5048, "int32", RECOMMENDED.map(() => 0)],
    [5062, "string", "utf-8"],
  ];
}

function aboutFiles(items: readonly Item[], seconds: number): readonly Entry[] {
  const folderOf = ({ path }: Item) => path.slice(0, path.lastIndexOf("/") + 1);
  const folders = [...new Set(items.map(folderOf))];
  const isFile = ({ mode }: Item) => mode !== DIRECTORY;
  const same = <T>(value: T): readonly T[] => items.map(() => value);
  return [
    [1028, "int32", items.map(({ data }) => data.length)],
    [1030, "int16", items.map(({ mode }) => mode)],
    [1033, "int16", same(0)],
    [1034, "int32", same(seconds)],
    [1035, "strings", items.map((item) => isFile(item) ? checksum("sha256", item.data) : "")],
    [1036, "strings", same("")],
    [1037, "int32", items.map(kindOf)],
    [1039, "strings", same("root")],
    [1040, "strings", same("root")],
    [1045, "int32", same(-1)],
    [1095, "int32", same(1)],
    [1096, "int32", items.map((_, at) => at + 1)],
    [1097, "strings", same("")],
    [1116, "int32", items.map((item) => folders.indexOf(folderOf(item)))],
    [1117, "strings", items.map((item) => item.path.slice(folderOf(item).length))],
    [1118, "strings", folders],
  ];
}

/** The flag that tells rpm what a file is for. */
function kindOf({ path, mode }: Item): number {
  if (mode === DIRECTORY) return 0;
  return path.startsWith("/usr/share/man/")
    ? DOCUMENT
    : path.startsWith("/usr/share/licenses/")
    ? LICENCE_TEXT
    : 0;
}

function digests(plain: Uint8Array, payload: Uint8Array): readonly Entry[] {
  return [
    [5092, "strings", [checksum("sha256", payload)]],
    [5093, "int32", [SHA256]],
    [5097, "strings", [checksum("sha256", plain)]],
  ];
}

/**
 * Builds a header: an index of its entries, and their values. `region` marks what checksums cover.
 */
function headerOf(region: number, entries: readonly Entry[]): Uint8Array {
  const store = new Writer(1024);
  const index = new Writer(16 * (entries.length + 1));
  const places = [...entries].sort(([a], [b]) => a - b).map(([tag, type, value]) => {
    const align = type === "int16" ? 2 : type === "int32" ? 4 : 1;
    while (store.length % align !== 0) store.u8(0);
    const place = { tag, type: TYPE[type], at: store.length, count: countOf(type, value) };
    put(store, type, value);
    return place;
  });
  const end = store.length;
  const count = entries.length + 1;
  // The region ends with an entry that points back to the beginning of the index.
  store.u32(region).u32(TYPE.binary).u32(2 ** 32 - 16 * count).u32(16);
  index.u32(region).u32(TYPE.binary).u32(end).u32(16);
  for (const { tag, type, at, count } of places) index.u32(tag).u32(type).u32(at).u32(count);
  const head = new Writer(16).u32(0x8eade801).u32(0).u32(count).u32(store.length).finish();
  return concat(head, index.finish(), store.finish());
}

function countOf(type: Entry[1], value: Value): number {
  return type === "string" || type === "translated" ? 1 : value.length;
}

function put(store: Writer, type: Entry[1], value: Value): void {
  if (value instanceof Uint8Array) return void store.bytes(value);
  for (const each of typeof value === "string" ? [value] : value) {
    if (typeof each === "string") store.bytes(encodeText(each)).u8(0);
    else if (type === "int16") store.u16(each);
    else store.u32(each < 0 ? each + 2 ** 32 : each);
  }
}

/** Creates a cpio(5) archive in the `newc` format. */
function cpio(items: readonly Item[], seconds: number): Uint8Array {
  const end: Item = { path: "TRAILER!!!", data: new Uint8Array(0), mode: 0 };
  return concat(...[...items, end].flatMap((item, at) => {
    const { data, mode } = item;
    const name = encodeText(`${item === end ? "" : "."}${item.path}\0`);
    const isEnd = item === end;
    const links = mode === DIRECTORY ? 2 : 1;
    const fields = [
      ...[isEnd ? 0 : at + 1, mode, 0, 0, links, isEnd ? 0 : seconds, data.length],
      ...[0, 0, 0, 0, name.length, 0],
    ];
    const head = `070701${fields.map((each) => each.toString(16).padStart(8, "0")).join("")}`;
    const before = encodeText(head);
    return [before, name, padding(before.length + name.length), data, padding(data.length)];
  }));
}

function padding(length: number): Uint8Array {
  return new Uint8Array((4 - length % 4) % 4);
}
