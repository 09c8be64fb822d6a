/** Runs the host's disk and volume management tools. @module */
import { resultOf } from "../../host/linux/system/command.ts";
import { statPath } from "../../host/linux/fs/off_thread.ts";

const BOUNDS = { limitMs: 60_000, bytesMax: 1024 ** 2, env: { LC_ALL: "C" } };

/** The last line of a failed drbdadm only repeats a command line, which may contain the secret. */
const ENDED = /^Command '.*' terminated with exit code \d+$/;

const LVM_SETTINGS = ["/etc/lvm/lvm.conf", "/etc/lvm/lvmlocal.conf"];
const PRINT_FILTER = String
  .raw`lvmconfig devices/global_filter 2> /dev/null | sed 's/^[^=]*=\[\{0,1\}//; s/]$//'`;

/** Sets `$lv_config` to the settings of {@link LVM_FUNCTION}, given the host's filter in `$lv_own`. */
const LVM_CONFIG = String.raw`  lv_filter='"r|^/dev/drbd|", "r|^/dev/block/147:|"'
  for lv_below in /sys/block/drbd*/slaves/*; do
    [ ! -e "$lv_below" ] || lv_filter="$lv_filter, \"r|^/dev/${"${lv_below##*/}"}\$|\""
  done
  [ -z "$lv_own" ] || lv_filter="$lv_filter, $lv_own"
  lv_config="devices { global_filter = [ $lv_filter ] }"`;

/**
 * Defines the shell function `lv`, which runs an LVM command with the host's own filter, and hides
 * DRBD's devices from it as well. LVM would hang on a replicated disk whose writes are suspended.
 * On the device below, it would find a guest's volume group, and change one copy of it. The command
 * does not consume the script's standard input.
 */
export const LVM_FUNCTION = String.raw`lv() {
  lv_own=$(${PRINT_FILTER})
${LVM_CONFIG}
  lv_program=$1
  shift
  "$lv_program" --config "$lv_config" "$@" < /dev/null
}`;

/** The result of running a program. */
export interface Ran {
  readonly code: number;
  readonly output: string;
  readonly errors: string;
  /** The last line of output, which gives the reason if the program failed. */
  readonly said: string;
}

/** Runs a program, and waits for it. Throws an Error if it is not installed, or times out. */
export async function run(...command: readonly string[]): Promise<Ran> {
  const { code, out, err } = await resultOf(command, BOUNDS).catch((error) => {
    if (error instanceof Deno.errors.NotFound) throw new Error(`${command[0]} is not installed`);
    throw error;
  });
  const last = `${out}\n${err}`.trim().split("\n").findLast((line) => !ENDED.test(line)) ?? "";
  return {
    code,
    output: out,
    errors: err,
    said: last.replace(/(--shared-secret=)\S+/, "$1(hidden)"),
  };
}

/** Like {@link run}, but throws an Error with the program's error message if it fails. */
export async function must(...command: readonly string[]): Promise<string> {
  return outputOf(command.slice(0, 2).join(" "), await run(...command));
}

/** Runs one of LVM's programs as {@link LVM_FUNCTION} does. */
export function runLvm(...command: readonly string[]): Promise<Ran> {
  return runWithConfig(
    'program=$1; shift; exec "$program" --config "$lv_config" "$@" < /dev/null',
    command,
  );
}

/**
 * Runs several of LVM's commands in one process, whose exit code says nothing about them. No word may
 * need quoting. Without a home, LVM leaves the administrator's history alone.
 */
export function runLvmShell(
  commands: readonly (readonly string[])[],
  settings: string,
): Promise<Ran> {
  const script = String
    .raw`for each; do printf "%s --config '%s'\n" "$each" "$lv_config ${settings}"; done | HOME=/dev/null lvm`;
  return runWithConfig(script, commands.map((words) => words.join(" ")));
}

/** Reading the host's filter costs as much as a command, so it is kept until LVM's settings change. */
let hostFilter: { readonly stamp: string; readonly text: string } | null = null;

async function runWithConfig(script: string, args: readonly string[]): Promise<Ran> {
  const files = await Promise.all(LVM_SETTINGS.map((path) => statPath(path).catch(() => null)));
  const stamp = JSON.stringify(files.map((file) => [file?.ctime, file?.size]));
  // An empty answer may also mean that lvmconfig has failed.
  if (hostFilter?.stamp !== stamp || hostFilter.text === "") {
    hostFilter = { stamp, text: (await must("sh", "-c", PRINT_FILTER)).trim() };
  }
  const whole = `lv_own=$1; shift\n${LVM_CONFIG}\n${script}`;
  return await run("sh", "-c", whole, "sh", hostFilter.text, ...args);
}

/** Like {@link runLvm}, but throws an Error with the program's error message if it fails. */
export async function mustLvm(program: string, ...args: readonly string[]): Promise<string> {
  return outputOf(program, await runLvm(program, ...args));
}

function outputOf(what: string, { code, output, said }: Ran): string {
  if (code !== 0) throw new Error(`${what} exited with ${code}: ${said}`);
  return output;
}
