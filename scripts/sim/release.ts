/** Loads the daemon of the last release from the repository's history, for simulated hosts. @module */
import { fileURLToPath, pathToFileURL } from "node:url";
import { FOURTH_RELEASE, type Release } from "../../mod/base/build/build.ts";
import type { DaemonBuild } from "../../tests/sim/harness/build.ts";

const ROOT = new URL("../../", import.meta.url);
const ENCRYPTION = "mod/base/codec/seal.ts";

/** Returns the release's classes. Throws in a clone that lacks its commit. */
export async function loadRelease({ build }: Release = FOURTH_RELEASE): Promise<DaemonBuild> {
  const cache = Deno.env.get("XDG_CACHE_HOME") || `${Deno.env.get("HOME")}/.cache`;
  // The path is always the same, so that Deno translates the sources only once.
  const tree = `${cache}/pentad-releases/${build}-sources`;
  Deno.mkdirSync(tree, { recursive: true });
  using lock = Deno.openSync(`${tree}/lock`, { create: true, write: true });
  await lock.lock(true);

  const script = 'set -o pipefail; git -C "$1" archive "$2" mod deno.json | tar -x -C "$3"';
  const args = ["-c", script, "bash", fileURLToPath(ROOT), build, tree];
  const { success } = await new Deno.Command("bash", { args, stderr: "inherit" }).output();
  if (!success) throw new Error(`Cannot unpack commit ${build}: run git fetch --unshallow`);
  // Both versions must use the stand-in for the encryption, or neither.
  Deno.writeTextFileSync(
    `${tree}/${ENCRYPTION}`,
    `export * from "${new URL(ENCRYPTION, ROOT)}";\n`,
  );

  const load = (path: string): Promise<DaemonBuild> =>
    import(pathToFileURL(`${tree}/mod/${path}`).href);
  const { NodeRuntime } = await load("runtime/mod.ts");
  // These releases have their models of a daemon in `mod/`, not in `tests/sim/harness/`.
  const { CopyDaemon } = await load("sim/copies/copy_daemon.ts");
  const { DatabaseDaemon } = await load("sim/databases/database_daemon.ts");
  return { NodeRuntime, CopyDaemon, DatabaseDaemon };
}
