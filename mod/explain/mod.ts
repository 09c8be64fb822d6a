/** Explains the state of a cluster, and what happened to it. Pure. @module */
export {
  briefingOf,
  type ExplainedWarning,
  explainWarnings,
  isSerious,
  listSituations,
  sentencesOf,
} from "./briefing/briefing.ts";
export { assess, type Assessment, type Topic, TOPICS } from "./briefing/concerns.ts";
export { listServiceStates } from "./briefing/service_states.ts";
export { createTranslation, NOTHING_TO_DO } from "./briefing/wording.ts";
export { depthOf, isForOthers, isTelling, isTrouble } from "./causes.ts";
export { allCodes, meaningOf } from "./codes.ts";
export { deathText } from "./database_warnings.ts";
export { currentText, FLAW_TEXTS, formatWork, workText } from "./disk_warnings.ts";
export { groupStatus } from "./group_status.ts";
export { focusedOn, type Incident, incidentsIn, isAbout, type TimedEvent } from "./incident.ts";
export { outlookOf, whenTaken, wordOf } from "./outlook.ts";
export { sentenceOf, summaryOf, timelineOf } from "./summary.ts";
export { awaitedBy } from "./starts.ts";
export { isSettled, outOfTouch, profileOf } from "./standing.ts";
export { isThere, THIRD_VOTE, votesWithout, witnessVotes } from "../node/votes.ts";
export { doubtsOfProtection, protectionSummary, protectionText } from "./protection.ts";
export type { Warning } from "./warning.ts";
export { notesOf, warningsOf } from "./warnings.ts";
export {
  CONFIDENCE,
  type LatenessSample,
  type ProfileVerdict,
  type ProvenTiming,
  provenTiming,
  QUIET_RECORD_MS,
  WEEK_MS,
  whyUnproven,
  worstText,
} from "./proven_timing.ts";
export { foldIncident, foldMoves, foldWarnings } from "./services/folding.ts";
export { describeTakeover, findNodeWait } from "./services/waiting.ts";
export { FEATURES_LIMITED } from "./states/limits.ts";
export { listEvidence } from "./services/evidence.ts";
export { markProtecting } from "./services/under_way.ts";
