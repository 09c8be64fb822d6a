/**
 * cron opens a PAM session for each run, which sets its limits, umask and variables. A run of pentad's
 * gets the same, unless that would move it out of its unit, where no stop of the service could end it.
 *
 * @module
 */
import { readSmallText } from "../fs/off_thread.ts";

const INCLUDE = /^\s*(?:@include|-?session\s+(?:include|substack))\s+(\S+)/gim;
const MOVES_PROCESS = /^[^#\n]*\bpam_(?:systemd|elogind|cgroup)\.so/m;

/** Returns the name of cron's PAM service; null if it is missing, or would move a run out of its unit. */
export async function findCronService(): Promise<string | null> {
  for (const service of ["cron", "crond"]) {
    const stack = await readStack(service);
    if (stack.trim() !== "") return MOVES_PROCESS.test(stack) ? null : service;
  }
  return null;
}

/** Returns the text of a PAM service, with all that it includes. */
async function readStack(service: string): Promise<string> {
  const names = new Set([service]);
  const texts = [];
  for (const name of names) {
    const text = await readSmallText(name.startsWith("/") ? name : `/etc/pam.d/${name}`) ??
      await readSmallText(`/usr/lib/pam.d/${name}`) ?? "";
    texts.push(text);
    for (const [, included = ""] of text.matchAll(INCLUDE)) names.add(included);
  }
  return texts.join("\n");
}
