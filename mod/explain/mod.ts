/** Explains the state of a cluster, and what happened to it. Pure. @module */
export { isForOthers, isTelling, isTrouble } from "./causes.ts";
export { allCodes, meaningOf } from "./codes.ts";
export { deathText } from "./database_warnings.ts";
export { currentText, workText } from "./disk_warnings.ts";
export { groupStatus } from "./group_status.ts";
export { focusedOn, type Incident, incidentsIn, isAbout, type TimedEvent } from "./incident.ts";
export { FORMER, outlookOf, whenTaken, wordOf } from "./outlook.ts";
export { sentenceOf, summaryOf, timelineOf } from "./summary.ts";
export { isThere, outOfTouch, profileOf, witnessVotes } from "./standing.ts";
export type { Warning } from "./warning.ts";
export { type Note, notesOf, THIRD_VOTE, warningsOf } from "./warnings.ts";
export {
  CONFIDENCE,
  type LatenessSample,
  type ProfileVerdict,
  type ProvenTiming,
  provenTiming,
} from "./proven_timing.ts";
