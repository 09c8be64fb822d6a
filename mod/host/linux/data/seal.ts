/**
 * Makes the mount point of a service's data immutable while another host runs the service. What is
 * written there would never be served, and the next move would hide it.
 *
 * This is shell because dpkg must lift the seals without pentad. The scripts enter the directory,
 * check that no link has led them there, and then use only relative paths. So a takeover that mounts
 * the real data meanwhile is out of their reach. The notice exists exactly as long as the seal.
 *
 * @module
 */
import { DPKG_AT_WORK, MOUNTS_FOLDER } from "../../../base/requirements/places.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { isAbsence, isThere } from "../fs/files.ts";
import { replaceFile } from "../fs/off_thread.ts";
import { openEntry, UntrustedLinkError } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";

export const NOTICE = "THIS-HOST-IS-THE-STANDBY";
const DPKG_HOOKS = "/etc/dpkg/dpkg.cfg.d";
const [HOOK, HOOK_SCRIPT] = [`${DPKG_HOOKS}/pentad`, `${MOUNTS_FOLDER}/.unseal`];
const [LOCK, DPKG_STAMP] = ["/run/pentad-seals.lock", "/run/pentad-seals.dpkg"];

const FUNCTIONS = `export PATH=/usr/sbin:/usr/bin:/sbin:/bin
umask 077; exec 9> ${LOCK}; umask 022; flock 9
enter() { cd -P -- "$1" && [ "$PWD" = "$1" ] && [ "$(stat -c %d .)" = "$(stat -c %d ..)" ]; }
mark() { find . -xdev -maxdepth 6 '(' -type d -o -type f -links 1 ')' -execdir chattr "$1" {} +; }
unseal() ( [ -e "$1/${NOTICE}" ] && enter "$1" || exit 0; mark -i; rm ${NOTICE} )`;

/** Takes the directory and the notice. dpkg calls its hook a moment before it begins. */
const SEAL = `${FUNCTIONS}
[ ! -e ${DPKG_AT_WORK} ] && [ -z "$(find ${DPKG_STAMP} -mmin -0.5)" ] || exit 0
enter "$1" || exit 0
chattr -f -i . ${NOTICE}; rm -f ${NOTICE}; printf %s "$2" | dd status=none conv=excl of=${NOTICE} || exit
chattr +i ${NOTICE} || { rm ${NOTICE}; exit 1; }
mark +i`;

/** Returns false if this host cannot seal it. {@link registerSeals} must have named it. */
export async function sealDirectory(path: string, notice: string): Promise<boolean> {
  if (!isThere(HOOK)) return false;
  try {
    using entry = await openEntry(path);
    if (!isThere(entry.at)) await Deno.mkdir(entry.at, { mode: 0o755 });
  } catch (error) {
    // Without the directory above, or behind a user's link, there is nothing to seal.
    return isAbsence(error) || error instanceof UntrustedLinkError;
  }
  return (await outputOf(["sh", "-c", SEAL, "sh", path, notice])).code === 0;
}

export async function unsealDirectory(path: string): Promise<void> {
  if (!isThere(`${path}/${NOTICE}`)) return;
  const { code, err } = await outputOf(["sh", "-c", `${FUNCTIONS}\nunseal "$1"`, "sh", path]);
  if (code !== 0) throw new Error(`cannot make ${path} writable: ${err.trim()}`);
}

/**
 * Has dpkg lift these seals before it changes any package, which may have files there. That must also
 * work while pentad is being upgraded, or is gone. Under another package manager, nothing is sealed.
 */
export async function registerSeals(paths: readonly string[]): Promise<void> {
  if (paths.length === 0 || !isThere(DPKG_HOOKS)) {
    return [HOOK, HOOK_SCRIPT].filter(isThere).forEach((path) => Deno.removeSync(path));
  }
  const calls = paths.toSorted().map((path) => `unseal ${shellWord(path)}\n`).join("");
  Deno.mkdirSync(MOUNTS_FOLDER, { recursive: true });
  await replaceFile(HOOK_SCRIPT, `${FUNCTIONS}\ntouch ${DPKG_STAMP}\n${calls}`);
  const comment = "# Lets packages write to the directories that pentad has made immutable.";
  await replaceFile(HOOK, `${comment}\npre-invoke=sh ${HOOK_SCRIPT} || :\n`, 0o644);
}
