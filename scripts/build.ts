/**
 * `deno task build [--unpacking] [--quick] [--target TARGET] [--runtime FILE] [--output FILE]`:
 * builds `dist/pentad`, a single executable for this host's architecture, or for TARGET (then
 * `dist/pentad-MACHINE`). The same directory receives its SHA-256, its bill of materials, the
 * systemd unit, completions and the manual, and, without `--output`, packages for Debian, RPM and
 * npm. An index is also written, so that apt can use the directory as a repository.
 *
 * The executable is linked by `deno compile`, which needs the bare runtime `denort`: deno fetches
 * it if it can, or DENORT_BIN names it. Without it (or with --unpacking), the file unpacks itself
 * at its first start (`build/unpacking.ts`). It then contains the deno that builds it, or the deno
 * that `--runtime` (or DENO_BIN) names. For another architecture, one of these must name a deno. A
 * position in the unpacked program (`chunk-….js:47:11`) can be traced through the function's name,
 * which is the same in the sources.
 *
 * The build runs the file that it has made (`build/check.ts`). If a linked file fails, it packs one
 * instead; if that fails, so does the build. With --quick, which suits tests, a packed file is
 * compressed less and not checked.
 *
 * The executable reports the commit that it was built from. Outside a Git checkout, PENTAD_COMMIT
 * names that commit; without it, or with uncommitted changes, it reports a digest of the sources.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { resolve } from "node:path";
import manifest from "../deno.json" with { type: "json" };
import { billOfMaterials, type Lock } from "./build/bom.ts";
import { bundle, compacted } from "./build/bundle.ts";
import { findFault } from "./build/check.ts";
import { type NpmPackage, npmPackages } from "./build/npm_packages.ts";
import { papers } from "./build/papers.ts";
import { aptIndex } from "./build/packages/apt_index.ts";
import { noticesIn, packagesOf, sourceSeconds } from "./build/packages/packages.ts";
import { copySources } from "./build/sources.ts";
import { isVersion, ownTarget, runtimeFault, targetNamed } from "./build/target.ts";
import { unpackingFile } from "./build/unpacking.ts";
import { PAGE_ENTRY, WORKER_ENTRIES } from "./build/entries.ts";
import { DAEMON_V8_FLAGS, V8_FLAGS } from "../mod/host/linux/system/runtime_flags.ts";
import { parseArguments } from "./usage.ts";

const ROOT = new URL("..", import.meta.url).pathname.replace(/\/$/, "");
const { values } = parseArguments({
  options: {
    unpacking: { type: "boolean", default: false },
    quick: { type: "boolean", default: false },
    target: { type: "string" },
    runtime: { type: "string" },
    output: { type: "string" },
  },
});
const { target, own } = (() => {
  try {
    const own = ownTarget();
    return { own, target: values.target === undefined ? own : targetNamed(values.target) };
  } catch (error) {
    return tell(error);
  }
})();
const foreign = target !== own;
const PLACE = values.output ?? `${ROOT}/dist/pentad${foreign ? `-${target.machine}` : ""}`;
const NAME = PLACE.slice(PLACE.lastIndexOf("/") + 1);
const FOLDER = PLACE.includes("/") ? PLACE.slice(0, PLACE.lastIndexOf("/")) || "/" : ".";
/** The new file is checked beside its place, because /tmp may not allow running programs. */
const SCRATCH = resolve(`${PLACE}.check`);
const FRESH = `${SCRATCH}/pentad`;

/** Links the executable. Returns null if it succeeds, and otherwise the reason why it failed. */
async function compile(): Promise<string | null> {
  const copy = await Deno.makeTempDir({ prefix: "pentad-compile-" });
  try {
    await copySources(ROOT, copy);
    return await compileIn(copy);
  } finally {
    await Deno.remove(copy, { recursive: true });
  }
}

async function compileIn(sources: string): Promise<string | null> {
  const include = WORKER_ENTRIES.flatMap((worker) => ["--include", worker]);
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      ...["compile", "-A", "--no-check", `--v8-flags=${V8_FLAGS},${DAEMON_V8_FLAGS}`],
      // The runtime would keep compiled code in /tmp, where any user could put code for root to run.
      "--no-code-cache",
      // It would also contain the packages of the tests.
      "--exclude-unused-npm",
      ...["--target", target.name, ...include, "--output", FRESH, "main.ts"],
    ],
    env: { NO_COLOR: "1" },
    cwd: sources,
    stdout: "null",
    stderr: "piped",
  }).output();
  if (success) {
    const fault = await check();
    return fault === null ? null : `the linked file fails its check: ${fault}`;
  }
  const [told = ""] = new TextDecoder().decode(stderr).split("Stack backtrace:");
  const lines = told.split("\n").map((line) => line.trim());
  const causes = lines.filter((line) => /^(error|\d+): /.test(line));
  return causes.at(-1)?.replace(/^(error|\d+): /, "") ?? "deno compile gave no reason";
}

/** Runs the new file if this host can, and returns what is wrong with it, or null. */
async function check(): Promise<string | null> {
  if (foreign) {
    console.log(`unchecked: this host is no ${target.machine}; on one, run "${NAME} self-check"`);
    return null;
  }
  const began = performance.now();
  const fault = await findFault(FRESH, `${SCRATCH}/cache`);
  const seconds = ((performance.now() - began) / 1000).toFixed(0);
  if (fault === null) console.log(`checked in ${seconds} s: workers, helpers, assets, and a node`);
  return fault;
}

/** Links or packs the executable. Only a file that has not failed its check replaces the old one. */
async function makeExecutable(
  named: string | null,
  packages: readonly NpmPackage[],
): Promise<void> {
  await Deno.remove(SCRATCH, { recursive: true }).catch(() => {});
  await Deno.mkdir(SCRATCH, { recursive: true });
  try {
    const unlinked = values.unpacking ? "--unpacking" : await compile();
    if (unlinked !== null) {
      const brought = { runtime: runtime(named), machine: target.machine };
      console.log(`packed, not linked (${unlinked}): the file unpacks itself at its first start`);
      const parts = { ...brought, program: await compacted(await bundle(ROOT)), packages };
      write(`${NAME}.check/pentad`, unpackingFile(ROOT, parts, values.quick ? 1 : 9), 0o755);
      if (values.quick) console.log("unchecked: --quick");
      const fault = values.quick ? null : await check();
      if (fault !== null) throw new Error(`The packed file fails its check: ${fault}`);
    }
    await Deno.rename(FRESH, PLACE);
  } finally {
    await Deno.remove(SCRATCH, { recursive: true });
  }
}

/**
 * Returns the path of the deno to pack into the self-extracting executable. Throws an Error if
 * there is none for the target architecture.
 */
function runtime(named: string | null): string {
  if (named === null && !foreign) return Deno.execPath();
  const { deno } = Deno.version;
  if (named === null) {
    throw new Error(
      `A file for ${target.machine} needs deno ${deno} for ${target.machine}: --runtime FILE ` +
        `(npm has it as ${target.runtime}@${deno})`,
    );
  }
  const bytes = Deno.readFileSync(named);
  refuseWrong(named, bytes);
  if (!isVersion(bytes, deno)) throw new Error(`"${named}" is not deno ${deno}`);
  return named;
}

function refuseWrong(path: string, bytes: Uint8Array): void {
  const fault = runtimeFault(bytes, target);
  if (fault !== null) throw new Error(`"${path}" is not a runtime for this file: ${fault}`);
}

/**
 * Writes a file of the output directory. An existing file is replaced and not changed, so that a
 * running program keeps the file from which it was started.
 */
function write(path: string, content: string | Uint8Array, mode = 0o644): void {
  const place = `${FOLDER}/${path}`;
  Deno.mkdirSync(place.slice(0, place.lastIndexOf("/")), { recursive: true });
  const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
  Deno.writeFileSync(`${place}.new`, bytes);
  Deno.chmodSync(`${place}.new`, mode);
  Deno.renameSync(`${place}.new`, place);
}

/**
 * Creates the executable and its accompanying files. If linking fails, prints the reason and
 * creates the self-extracting executable.
 */
async function build(): Promise<void> {
  const old = await Deno.stat(PLACE).catch(() => null);
  if (old !== null && !old.isFile) throw new Error(`"${PLACE}" exists, and is no file`);
  const linker = Deno.env.get("DENORT_BIN");
  if (linker !== undefined) refuseWrong(linker, Deno.readFileSync(linker));
  const named = values.runtime ?? Deno.env.get("DENO_BIN") ?? null;
  if (named !== null || values.unpacking) runtime(named);
  const packages = await npmPackages(ROOT, ["main.ts", PAGE_ENTRY, ...WORKER_ENTRIES]);
  await makeExecutable(named, packages);
  const bytes = Deno.readFileSync(PLACE);
  const digest = createHash("sha256").update(bytes).digest("hex");
  write(`${NAME}.sha256`, `${digest}  ${NAME}\n`);
  const bill = billOfMaterials({
    name: manifest.name,
    version: manifest.version,
    license: manifest.license,
    denoVersion: Deno.version.deno,
    digest,
    lock: JSON.parse(Deno.readTextFileSync(`${ROOT}/deno.lock`)) as Lock,
    packages: new Map(packages.map(({ key, license }) => [key, license])),
  });
  write(`${NAME}.cdx.json`, bill);
  const documents = await papers();
  for (const { path, text } of documents) write(path, text);
  if (values.output === undefined) {
    const seconds = await sourceSeconds(ROOT);
    const made = packagesOf({
      ...{ version: manifest.version, machine: target.machine, program: bytes, papers: documents },
      licence: Deno.readTextFileSync(`${ROOT}/LICENSE`),
      notices: noticesIn(packages),
      seconds,
    });
    for (const [name, content] of made) write(name, content);
    // The directory may also contain packages for other architectures.
    const names = [...Deno.readDirSync(FOLDER)].map(({ name }) => name).sort()
      .filter((name) => name.endsWith(".deb"));
    const debs = names.map((name) => ({ name, data: Deno.readFileSync(`${FOLDER}/${name}`) }));
    for (const [name, content] of aptIndex(debs, seconds)) write(name, content);
  }
  console.log(`${PLACE}, ${(bytes.length / 2 ** 20).toFixed(0)} MiB, SHA-256 ${digest}`);
}

function tell(error: unknown): never {
  console.error(`error: ${error instanceof Error ? error.message : String(error)}`);
  Deno.exit(1);
}

await build().catch(tell);
