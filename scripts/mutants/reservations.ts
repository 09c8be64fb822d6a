/** Mutants: deliberate mistakes in SCSI reservations, and in the timing of a watchdog. @module */
import { type Mutant } from "./mutant.ts";

const OUTCOME = "tests/host/scsi/scsi_outcome_test.ts";
const CODEC = "tests/host/scsi/scsi_codec_test.ts";
const CHECK = "tests/host/scsi/scsi_check_test.ts";
const LAYOUT = "tests/host/ffi/block_ioctl_test.ts";
const PATHS = "tests/host/disk/scsi_way_test.ts";

export const DISK_MUTANTS: readonly Mutant[] = [
  {
    name: "block layer conflict recognized only if the whole result is 18h",
    file: "host/scsi/pr_ioctl.ts",
    find: "if ((result & 0xff) === CONFLICT)",
    put: "if (result === CONFLICT)",
    shape: OUTCOME,
    seeds: 1,
  },
  {
    name: "block layer error status treated as success",
    file: "host/scsi/pr_ioctl.ts",
    find: 'if (result === 0) return { end: "done" };',
    put: 'if (result >= 0 && (result & 0xff) !== CONFLICT) return { end: "done" };',
    shape: OUTCOME,
    seeds: 1,
  },
  {
    name: "command not retried after a unit attention",
    file: "host/scsi/execute.ts",
    find: "if (attentions.length <= ATTENTIONS_MAX) continue;",
    put: "if (attentions.length <= 0) continue;",
    shape: OUTCOME,
    seeds: 1,
  },
  {
    name: "registers again after a reported preemption without a check",
    file: "host/scsi/execute.ts",
    find: "if (registers && tellsOfEjection(attention))",
    put: "if (registers && attentions.length < 0)",
    shape: OUTCOME,
    seeds: 1,
  },
  {
    name: "lost command sent again",
    file: "host/scsi/execute.ts",
    find: 'if (outcome.end === "busy") return true;',
    put: 'if (outcome.end === "busy" || outcome.end === "lost") return true;',
    shape: OUTCOME,
    seeds: 1,
  },
  {
    name: "reservation conflict with data counted as good",
    file: "host/scsi/outcome.ts",
    find: "if (status === RESERVATION_CONFLICT || hostStatus === NEXUS_FAILURE)",
    put: "if (hostStatus === NEXUS_FAILURE)",
    shape: OUTCOME,
    seeds: 1,
  },
  {
    name: "truncated answer treated as complete",
    file: "host/scsi/reply.ts",
    find: "return reader.ok() ? { generation, keys } : null;",
    put: "return { generation, keys };",
    shape: CODEC,
    seeds: 1,
  },
  {
    name: "own key and victim's key swapped",
    file: "host/scsi/command.ts",
    find: "bytes(keyBytes(key)).bytes(keyBytes(actionKey))",
    put: "bytes(keyBytes(actionKey)).bytes(keyBytes(key))",
    shape: CODEC,
    seeds: 1,
  },
  {
    name: "struct fields not aligned",
    file: "host/ffi/struct.ts",
    find: "at = Math.ceil(at / size) * size;",
    put: "at = Math.ceil(at / 1) * 1;",
    shape: LAYOUT,
    seeds: 1,
  },
  {
    name: "disk passes a test that did not run",
    file: "host/scsi/check.ts",
    find: 'return needed.every(({ seen }) => seen === "yes") ? "fences" : "unproven";',
    put: 'return needed.length > 0 ? "fences" : "unproven";',
    shape: CHECK,
    seeds: 1,
  },
  {
    name: "result of the preempt not checked",
    file: "host/scsi/check.ts",
    find: "steps.push(step(ejects, ejected === null && alone, textOf(ejected)));",
    put: "steps.push(step(ejects, ejected === null, textOf(ejected)));",
    shape: CHECK,
    seeds: 1,
  },
  {
    name: "a returning path registers a key again that was just preempted",
    file: "host/linux/disk/scsi_reservations.ts",
    find: "if (!isFailure(after) && rise >>> 0 === counted() - started) return after;",
    put: "if (!isFailure(after)) return after;",
    shape: PATHS,
    seeds: 1,
  },
  {
    name: "a path that has returned is used although the target refuses its writes",
    file: "host/linux/disk/scsi_reservations.ts",
    find: 'reaches.get(each) === "unit");',
    put: 'reaches.get(each) === "target");',
    shape: PATHS,
    seeds: 1,
  },
  {
    name: "a registration counts although the target does not list it",
    file: "host/linux/disk/scsi_path.ts",
    find: "if (!there) return outcome;",
    put: "",
    shape: PATHS,
    seeds: 1,
  },
  {
    name: "ABORT trusted on a target that does not support it",
    file: "host/linux/disk/scsi_reservations.ts",
    find: "const refusal = abort ? this.#whyNoAbort() : null;",
    put: "const refusal = null as DiskFailure | null;",
    shape: PATHS,
    seeds: 1,
  },
  {
    name: "a late keepalive counts from when the watchdog received it",
    file: "host/linux/watchdog/watchdog_countdown.ts",
    find: "while (seconds > 1 && ",
    put: "while (seconds > 99 && ",
    shape: "tests/host/watchdog/watchdog_test.ts",
    seeds: 1,
  },
];
