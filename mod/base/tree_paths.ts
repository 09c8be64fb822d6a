/**
 * Paths in the replicated tree that both the HA core and the CLI use. They are defined here, so
 * that the CLI need not load the HA core.
 *
 * @module
 */

/** The file that holds the user commands that the manager has not carried out yet. */
export const COMMANDS_FILE = "ha/crm_commands";

/** The definitions of all resources. */
export const RESOURCES_FILE = "ha/resources.cfg";
