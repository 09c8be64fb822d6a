/** Starts the daemon, a helper process or the command line, depending on the arguments. @module */
import { plainStatus, run } from "./mod/cli/mod.ts";
import {
  addLauncherVariables,
  runtimeCommand,
  unpackedFrom,
} from "./mod/host/linux/system/launcher.ts";

/**
 * Deno reads deno.json beside a program in a file, but not beside one that it loads by URL, which
 * therefore gets the same settings as flags.
 */
const program = import.meta.filename === undefined
  ? ["--unstable-net", `--import-map=${import.meta.resolve("./deno.json")}`, import.meta.url]
  : [import.meta.filename];
/** The command with which this program starts itself as another process. */
const selfCommand: readonly [string, ...string[]] = Deno.build.standalone
  ? [Deno.execPath()]
  : runtimeCommand(program);
const isLinkedDaemon = Deno.build.standalone && Deno.args[0] === "daemon";
if (isLinkedDaemon ? addLauncherVariables() : lacksPackages()) {
  const { execute } = await import("./mod/host/ffi/execute.ts");
  execute([...selfCommand, ...Deno.args]);
}

/**
 * The path of the self-unpacking program file, which its launcher script passes on; undefined if
 * this program was started in another way.
 */
const unpacked = Deno.build.standalone ? undefined : unpackedFrom();
const file = Deno.build.standalone ? Deno.execPath() : unpacked ?? null;
// `status` starts no other process and ends at once, so it keeps the launcher's lock, and leaves the
// cleanup to other commands.
if (unpacked !== undefined && plainStatus(Deno.args) === null) {
  (await import("./mod/host/linux/system/unpacked_versions.ts")).settleUnpacked(
    import.meta.dirname ?? "/",
  );
}

const code = await run([...calledAs(), ...Deno.args], {
  file,
  command: selfCommand,
  daemon: async (settings, flags) => {
    const { runDaemon } = await import("./mod/daemon/run.ts");
    return await runDaemon(settings, selfCommand, flags);
  },
  disks: async () => {
    const { DiskProcessPort } = await import("./mod/host/linux/disk/port.ts");
    return new DiskProcessPort({ selfCommand });
  },
  offline: async (path) => (await import("./mod/daemon/history/offline_node.ts")).openOffline(path),
});
// Exit at once: a disk process that hangs in the kernel must not keep this process running.
Deno.exit(code);

/**
 * The name by which a compiled executable was called, if it is that of a program whose commands it
 * understands. The launcher script of the other form passes that name as the first argument.
 */
function calledAs(): readonly string[] {
  if (!Deno.build.standalone) return [];
  const name = Deno.readTextFileSync("/proc/self/cmdline").split("\0")[0]?.split("/").at(-1) ?? "";
  return ["ha-manager", "pvecm"].includes(name) ? [name] : [];
}

/** True if these are the sources, and Deno was not told which packages they need. */
function lacksPackages(): boolean {
  if (Deno.build.standalone || !import.meta.url.endsWith(".ts")) return false;
  try {
    import.meta.resolve("commander");
    return false;
  } catch {
    return true;
  }
}
