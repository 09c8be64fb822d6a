/** High availability: which node runs each resource, and when a node may run any. @module */
export { HaCore } from "./core.ts";
export { busyOn, type HaView } from "./view.ts";
export type { Obstacle, Readiness } from "./readiness/obstacle.ts";
export { isCuredByMigration } from "./readiness/obstacle.ts";
export { isOutstanding, NOT_CHECKED, NOT_REPORTED } from "./readiness/obstacle.ts";
export { type Gap, type Surroundings, type Verdict, VERDICT_CODES } from "./protection/gap.ts";
export type { Sizes } from "./load/sizes.ts";
export type { OcfAction } from "./agents/action.ts";
export {
  DATABASE_ANSWERS,
  DATABASE_EVENTS,
  DATABASE_MONITOR,
  type DatabaseEvent,
} from "../base/databases/database_events.ts";
export { readNote } from "./agents/agent_driver.ts";
export { FIND_ENGINES } from "./agents/container/engine.ts";
export { RELOAD_MS, signalIn } from "./agents/reload.ts";
export type { LogSource } from "./agents/resource_kind.ts";
export { kindOfAction } from "./kinds.ts";
export { REDIS_ACCOUNTS, REDIS_DEFAULTS, REDIS_PROMOTION } from "./agents/ocf/redis.ts";
export {
  formatMariaDbCommand,
  type MariaDbParameters,
  readMariaDbParameters,
  RELAY_LOG,
  SEMI_SYNC_TIMEOUT_MS,
  serverId,
} from "./agents/ocf/mariadb.ts";
export { POSTGRESQL_DEFAULTS } from "./agents/ocf/postgresql.ts";
export {
  dataFolder,
  type Engine,
  engineOf,
  ENGINES,
  filesOf,
  killCommand,
  pidFile,
} from "./agents/ocf/promotable.ts";
export { DISARM_FILE, type Mode, modeIn, printMode } from "./files/mode.ts";
export {
  deviceOf,
  DEVICES_MAX,
  FENCE_FILE,
  FENCE_SECTION,
  type FenceDevice,
  isOf,
  parametersIn,
  readDevices,
} from "./fencing/devices.ts";
export {
  answerOf,
  callOf,
  type DeviceAnswer,
  type FenceAction,
} from "./fencing/agent_interface.ts";
export {
  type AgentMetadata,
  ownLimitMs,
  parseMetadata,
  whyNoProof,
} from "./fencing/agent_traits.ts";
export { type FenceDeviceView, fenceProofMs } from "./fencing/view.ts";
export type { HaEffect, HaEvent } from "./events.ts";
export { findStranded } from "./manager/disarmed_plan.ts";
export {
  type ManagerStatus,
  parseStatus,
  type ServiceEntry,
  STATUS_FILE,
} from "./files/manager_status.ts";
export {
  decodeTrouble,
  encodeTrouble,
  type Trouble,
  TROUBLE_MAX,
  TROUBLE_TEXT_MAX,
} from "./trouble_wire.ts";
export {
  type Check,
  CHECK_NAME,
  checkFault,
  CHECKS_FILE,
  readChecks,
} from "./checks/definitions.ts";
export { CHECK_STATES } from "./checks/tracker.ts";
export { CHECK_KINDS, CHECK_PROPERTIES, type CheckProperty } from "./checks/properties.ts";
export { RuleBook } from "./rules/lookup.ts";
export {
  checkRules,
  editAllRules,
  type RuleEdit,
  type RuleWorld,
  strangersIn,
} from "./rules/edit.ts";
export { editsOfGroup, type GroupEdit, withGroupMembers } from "./rules/group_edit.ts";
export { groupId, groupsIn, type ResourceGroup } from "./rules/resource_groups.ts";
export {
  NEEDS_MAX,
  readRules,
  type Rule,
  RULE_KINDS,
  RULES_FILE,
  WEIGHT_MAX,
} from "./rules/rules.ts";
export {
  parseInSlices,
  parseSections,
  printSections,
  propertiesOf,
  type Section,
  type SectionFile,
  switchOf,
  withProperties,
  withSection,
} from "./files/section_config.ts";
export {
  type Definitions,
  idleProperties,
  readResources,
  type Resource,
  resourceFault,
  RESOURCES_FILE,
  RESOURCES_MAX,
} from "./files/resources.ts";
export { readTestMachine, type TestMachine } from "./agents/vm/boot_test.ts";
export { definitionPath, healthOfMachine } from "./agents/vm/vm.ts";
export { monitorPath } from "./agents/vm/qemu_command.ts";
export { statusIn } from "./agents/vm/qmp.ts";
export { type QmpPorts, talk } from "./agents/vm/qmp_client.ts";
export { POWER_FILE, withPower } from "./files/power_supply.ts";
export { GROUPS_FILE } from "./files/groups.ts";
export { type FileFault, printRemaining, whyKept, whyLost } from "./files/last_good.ts";
export { recordOf, SECTION_PATHS, SectionFiles } from "./files/section_files.ts";
export { fileText } from "./files/text.ts";
export {
  type FileChange,
  type StoryLine,
  storyOf,
  StoryReader,
  type StoryStep,
  type WrittenStep,
} from "./resource_log.ts";
export { DATACENTER_FILE } from "./files/datacenter.ts";
export { SOLE_OWNER_NOTE } from "./sole_owner/sole_owner.ts";
export { TENURE_NOTE } from "./sole_owner/tenure_note.ts";
