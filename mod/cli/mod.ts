/** The command line. @module */
export { plainStatus } from "./plain_status.ts";
export { run } from "./run.ts";
