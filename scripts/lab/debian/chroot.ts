/**
 * Runs scripts in the files of a system that is not running, which is many times faster than on a lab
 * host. The mounts and processes have namespaces of their own, so an interruption leaves none behind.
 *
 * @module
 */
import { shellWord } from "../../../mod/base/text/shell_word.ts";
import { must } from "../shell.ts";

const VARIABLES = ["PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"];
const POLICY = "/usr/sbin/policy-rc.d";

/** Returns the command that runs `script` in `root`. Packages start no services meanwhile. */
export function chrootCommand(root: string, script: string): readonly string[] {
  const guarded = `printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin ${POLICY}
trap 'rm ${POLICY}' EXIT
${script}`;
  const unshare = ["unshare", "-mpfiu", `--mount-proc=${root}/proc`];
  return [...unshare, "chroot", root, "env", "-i", ...VARIABLES, "sh", "-ec", guarded];
}

/** Runs commands in order until one fails. Only they see what they mount. */
export async function runWithPrivateMounts(
  commands: readonly (readonly string[])[],
): Promise<void> {
  const script = commands.map((words) => words.map(shellWord).join(" ")).join("\n");
  await must("unshare", "--mount", "sh", "-ec", script);
}
