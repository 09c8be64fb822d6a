/**
 * The text that is written to a configuration file when its last definition is removed. pentad
 * treats an empty file as the result of a failed save, and would keep the previous definitions in
 * force.
 *
 * @module
 */

export const NOTHING_DEFINED = "# pentad edits this file, and so can you\n";
