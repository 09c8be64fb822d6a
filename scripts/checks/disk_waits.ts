/**
 * The lint rule `pentad/no-disk-wait`: the daemon's main thread sends heartbeats and renews the
 * lease, so no code that it can load may wait for a disk. See mod/daemon/DESIGN.md.
 *
 * @module
 */

/** The file of `mod/` from which the main thread loads all others. */
const ENTRY = "daemon/run.ts";

/**
 * Files of `mod/` that may wait for a disk, each with the exports that do not. The rule does not look
 * into them or at their imports. It treats each use of their other exports as a synchronous call.
 */
export const BLOCKING: Readonly<Record<string, readonly string[]>> = {
  "daemon/lifecycle/identity.ts": ["onDisk", "withDatabase", "writeKeys"],
  "host/ffi/file.ts": ["laterLibrary"],
  "host/ffi/statvfs.ts": ["capacity"],
  "host/linux/database/store.ts": [],
  "host/linux/disk/direct_io.ts": ["transferFault"],
  "host/linux/fs/atomic_write.ts": [],
  "host/linux/fs/files.ts": ["folderOf", "isAbsence"],
  "host/linux/fs/free_space.ts": ["FreeSpace", "diskBytesAt"],
  "host/linux/fs/private_directory.ts": [],
  "host/linux/fuse/group.ts": [],
  "host/linux/system/kernel_panic.ts": [],
};

/** The files that implement the safe ways to do what the rule refuses elsewhere. */
const SAFE_WAYS: readonly string[] = [
  "host/linux/fs/off_thread.ts",
  "host/linux/fs/resolver.ts",
  "host/ffi/priority.ts",
];

/** The file calls of `Deno` that wait on one of the runtime's few blocking threads. */
const POOLED: ReadonlySet<string> = new Set([
  ...["chmod", "chown", "copyFile", "create", "link", "lstat", "makeTempDir", "makeTempFile"],
  ...["mkdir", "open", "readDir", "readFile", "readLink", "readTextFile", "realPath", "remove"],
  ...["rename", "stat", "symlink", "truncate", "utime", "writeFile", "writeTextFile"],
]);
/** Synchronous methods of open files, standard streams and commands. */
const METHOD = /^(read|write|seek|stat|sync|syncData|truncate|utime|lock|unlock|output)Sync$/;
/** Functions of the C library that take a path, or move a file's data. */
const C_FUNCTION =
  /^(open(at)?|creat|p(read|write)v?|f(data)?sync|syncfs|[fl]?stat(v?fs|x)?|fallocate|u?mount2?)$/;
const MODULE = /^node:(fs|sqlite|child_process)\b/;

const IMPORT = new RegExp(
  String.raw`^\s*(?:import|export)\b(?!\s+type\b)[^;'"]*?\bfrom\s*"(\.[^"]+\.ts)"` +
    String.raw`|\bimport\b\(?\s*"(\.[^"]+\.ts)"`,
  "gm",
);

function resolve(file: string, specifier: string): string {
  return new URL(specifier, `file:///${file}`).pathname.slice(1);
}

/** Returns the files of `mod/` that the main thread can load. `read` returns a file's text. */
export function mainThreadFiles(read: (file: string) => string): ReadonlySet<string> {
  const files = new Set([ENTRY]);
  for (const file of files) {
    if (file in BLOCKING) continue;
    for (const [, named, other] of read(file).matchAll(IMPORT)) {
      files.add(resolve(file, named ?? other ?? ""));
    }
  }
  return files;
}

let loaded: ReadonlySet<string> | null = null;

function isChecked(file: string): boolean {
  loaded ??= mainThreadFiles((each) =>
    Deno.readTextFileSync(new URL(`../../mod/${each}`, import.meta.url))
  );
  return loaded.has(file) && !(file in BLOCKING) && !SAFE_WAYS.includes(file);
}

type Node = Deno.lint.Node;

/** True if a node is inside the arguments of a call to one of the named functions. */
function isWithin(node: Node, names: readonly string[]): boolean {
  for (let at: Node | undefined = node; at !== undefined; at = parentOf(at)) {
    if (at.type === "CallExpression" && names.includes(nameOf(at.callee))) return true;
  }
  return false;
}

function parentOf(node: Node): Node | undefined {
  return (node as { readonly parent?: Node | null }).parent ?? undefined;
}

function nameOf(node: Node | undefined): string {
  if (node?.type === "Identifier") return node.name;
  return node?.type === "Literal" ? String(node.value) : "";
}

/** The name of a `Deno` function, if the node is one; otherwise "". */
function denoName(node: Node): string {
  const isDeno = node.type === "MemberExpression" && nameOf(node.object) === "Deno";
  return isDeno ? nameOf(node.property) : "";
}

/** True if an identifier stands for a variable's value, not for a property, a type or an import. */
function isValue(node: Deno.lint.Identifier): boolean {
  const parent = parentOf(node);
  if (parent === undefined || /^(Import|TSType)/.test(parent.type)) return false;
  if (parent.type === "MemberExpression") return parent.object === node || parent.computed;
  if (parent.type === "Property") return parent.value === node;
  return !("key" in parent) || parent.key !== node;
}

/** The local names that an import gives to functions that wait for a disk. */
function blockingNames(file: string, node: Deno.lint.ImportDeclaration): string[] {
  const harmless = BLOCKING[resolve(file, node.source.value)];
  if (harmless === undefined) return [];
  return node.specifiers.filter((each) => {
    const name = each.type === "ImportSpecifier" ? nameOf(each.imported) : "*";
    return !/^[A-Z_\d]+$/.test(name) && !harmless.includes(name);
  }).map(({ local }) => local.name);
}

/** The C function that a property declares for a blocking call through FFI; otherwise "". */
function foreignName({ key, value }: Deno.lint.Property): string {
  if (value.type !== "ObjectExpression") return "";
  const fields = new Map(
    value.properties.flatMap((each) =>
      each.type === "Property" ? [[nameOf(each.key), each.value] as const] : []
    ),
  );
  if (!fields.has("parameters") || nameOf(fields.get("nonblocking")) === "true") return "";
  return nameOf(fields.get("name") ?? key);
}

/** For each kind of fault: the remedy, and the functions inside whose arguments it is none. */
const KINDS = {
  call: {
    hint: "Use host/linux/fs/off_thread.ts, or inMemory or withoutLease (lease_thread.ts)",
    // `onDisk` calls `withoutLease`.
    within: ["inMemory", "withoutLease", "onDisk"],
  },
  pool: {
    hint: "Call it inside offThread (host/linux/fs/off_thread.ts), which bounds hanging calls",
    within: ["offThread", "offThreadWithin", "inMemory"],
  },
  program: { hint: "Use commandOf (host/linux/system/command.ts)", within: [] },
  worker: { hint: "Use startWorker (host/ffi/priority.ts)", within: [] },
  output: { hint: "Record an event, or use printLine (host/linux/fs/off_thread.ts)", within: [] },
  load: { hint: "Import it at the top of the file", within: ["withoutLease"] },
} as const;

/** The rule. */
export const noDiskWait: Deno.lint.Rule = {
  create(context) {
    const path = context.filename.replaceAll("\\", "/");
    const file = path.includes("/mod/") ? path.slice(path.lastIndexOf("/mod/") + 5) : "";
    if (!isChecked(file)) return {};
    const blocking = new Set<string>();
    const refuse = (node: Node, what: string, kind: keyof typeof KINDS) => {
      const { hint, within } = KINDS[kind];
      if (isWithin(node, within)) return;
      const message = `"${what}" can make the thread that renews the lease wait for a disk`;
      context.report({ node, message, hint });
    };
    return {
      ImportDeclaration(node) {
        for (const name of blockingNames(file, node)) blocking.add(name);
      },
      Identifier(node) {
        if (blocking.has(node.name) && isValue(node)) refuse(node, node.name, "call");
        if (node.name === "console" && isValue(node)) refuse(node, node.name, "output");
      },
      MemberExpression(node) {
        const [name, ofDeno] = [nameOf(node.property), denoName(node)];
        if (METHOD.test(name) || /Sync$|^watchFs$/.test(ofDeno)) refuse(node, name, "call");
        else if (POOLED.has(ofDeno)) refuse(node, `Deno.${name}`, "pool");
      },
      NewExpression(node) {
        const isWorker = nameOf(node.callee) === "Worker";
        if (isWorker && !/\bclass Worker\b/.test(context.sourceCode.text)) {
          refuse(node, "new Worker", "worker");
        }
        if (denoName(node.callee) === "Command" && nameOf(node.arguments[0]) !== "/bin/sh") {
          refuse(node, "new Deno.Command", "program");
        }
      },
      ImportExpression(node) {
        if (!nameOf(node.source).startsWith("node:")) refuse(node, "import()", "load");
      },
      Literal(node) {
        const parent = parentOf(node);
        if (parent?.type === "ImportDeclaration" && parent.importKind === "type") return;
        if (MODULE.test(nameOf(node))) refuse(node, nameOf(node), "call");
      },
      Property(node) {
        const name = foreignName(node);
        if (C_FUNCTION.test(name)) refuse(node, `${name}() through FFI`, "call");
      },
    };
  },
};
