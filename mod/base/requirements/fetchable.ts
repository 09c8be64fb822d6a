/**
 * What one host may fetch from another. A service's user can make a finding name any file that the
 * service reads, and root then pastes the remedy. So no file qualifies that says who a host is, or
 * who may administer it. Pure.
 *
 * @module
 */
import { isGenerated, isHarmless } from "./places.ts";

/** Followed by a user's name, this stands for that user's password. */
export const PASSWORD_PREFIX = "password:";
/** One command names at most so many files and passwords. */
export const FETCHED_MAX = 32;
/** They all travel in one file of the tree. */
export const FETCHED_FILE_BYTES_MAX = 128 * 1024;
/** A host keeps each replaced file at its path below this directory. */
export const REPLACED_FOLDER = "/var/backups/pentad";

/** The other places belong to packages, to people, or to root. */
const ADMINISTRATORS_PLACES = /^\/(etc|opt|srv|usr\/local|var\/(lib|local|opt|www))\//;
const HOST_OWN_FILES = [
  /^\/etc\/((passwd|group|g?shadow|sub[ug]id)-?|hosts|localtime|crypttab|krb5\.keytab)$/,
  /^\/etc\/(sudo|doas|polkit-1|security\/|ld\.so\.preload|corosync\/|iscsi\/)/,
  /^\/etc\/pam\.d\/(common-.*|.*-auth|login|other|sshd|su|su-l|sudo.*)$/,
  /\/(\.ssh\/|pentad|sshd?\.(service|socket))/,
];

/** Judges a path by its name alone. The hosts also check who could have placed the file. */
export function isFetchablePath(path: string): boolean {
  const isPlain = !/\/\.{0,2}(\/|$)|\0/.test(path);
  return isPlain && ADMINISTRATORS_PLACES.test(path) && !isHarmless(path) && !isGenerated(path) &&
    !HOST_OWN_FILES.some((rule) => rule.test(path));
}
