/**
 * Paths in the tree that the command line uses too. They are defined here, so that the command line
 * need not load the HA core.
 *
 * @module
 */

/** The file of users' commands that the manager has not carried out yet. */
export const COMMANDS_FILE = "ha/crm_commands";

/** The definitions of all resources. */
export const RESOURCES_FILE = "ha/resources.cfg";
