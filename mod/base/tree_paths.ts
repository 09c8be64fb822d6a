/**
 * Paths in the replicated tree, and quick tests on them. They are defined here, so that the CLI
 * need not load the cores.
 *
 * @module
 */

/** The file that holds the user commands that the manager has not carried out yet. */
export const COMMANDS_FILE = "ha/crm_commands";

/** The definitions of all resources. */
export const RESOURCES_FILE = "ha/resources.cfg";

const USUAL = /^\w[\w.-]{0,99}(?:\/\w[\w.-]{0,99}){0,7}$/;

/**
 * True for nearly every path: a few short ASCII names, none of which starts with a dot. Such a path
 * is valid in the tree, and is the same in a URL, so it needs none of the slower checks.
 */
export function isUsualPath(path: string): boolean {
  return USUAL.test(path);
}

/** False if a change to the tree certainly leaves everything in `folder` as it is. */
export function touches(
  { whole, changes }: { readonly whole: boolean; readonly changes: readonly { path: string }[] },
  folder: string,
): boolean {
  return whole || changes.some(({ path }) => path.startsWith(folder));
}
