/** Watches a container boot until it offers what its source did, or clearly will not. @module */
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../base/problem/message_of.ts";
import { matchesWaiver } from "../../../base/requirements/record.ts";
import type { ServerBoot } from "../../../base/server/boot.ts";
import { isGuest } from "../../../base/server/guest.ts";
import type { Comparison } from "../../../base/server/comparison_verbs.ts";
import { explainDifferences, formatWaivers } from "../../../base/server/facts/explanation.ts";
import { ANY_FIREWALL, SOME_REFUSAL } from "../../../base/server/facts/firewall.ts";
import {
  compareReadings,
  type Difference,
  type Reading,
  selectSubjects,
} from "../../../base/server/facts/reading.ts";
import type { ProbeContext, Stage, Subject } from "../../../base/server/facts/subject.ts";
import { SUBJECTS } from "../../../base/server/facts/subjects.ts";
import { compareWorkload } from "../../../base/server/source/workload.ts";
import { NOTE, TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { DataWorkerError } from "../data/worker_call.ts";
import { describeSide, loadSourceFacts, readFacts } from "./facts.ts";
import { findRunningGuest } from "./proxmox/container.ts";
import { findRunningServer, readOutput, type ServerRunner } from "./run/container.ts";
import { findReservedAttributes } from "./run/reserved_attributes.ts";
import { withTrialBoot } from "./run/trial.ts";
import { readServerState } from "./source/server_state.ts";
import { Enrollment } from "./source/enrollment.ts";
import { announce } from "./source/unpark.ts";

const POLL_MS = 2000;
const BOOT_MS = 10 * 60_000;
/** A program may open its ports long after systemd has called it started. */
const AFTER_BOOT_MS = 60_000;
/** A unit that crashes at once is active for a moment, so one good look proves nothing. */
const GOOD_LOOKS = 3;
/** Listing all units would slow a boot down. The wait has a limit, because one job may never end. */
const AWAIT_BOOT = ["timeout", "30", "systemctl", "is-system-running", "--wait"];
const NAMED_MAX = 5;
const QUOTE_MAX = 200;

interface Look {
  readonly isBooted: boolean;
  readonly differences: readonly Difference[];
}

/** Everything that a container is measured against. */
interface Expectation extends Comparison {
  readonly stage: Stage;
  readonly subjects: readonly Subject[];
  readonly source: Reading;
  /** Null if there is no source whose facts could be compared. */
  readonly context: ProbeContext | null;
}

/** Boots the copy without a network. Throws if it differs from the source. */
export async function tryServer(comparison: Comparison): Promise<void> {
  await mustWriteOwnAttributes(comparison);
  const expectation = await loadExpectation(comparison, "trial");
  const failure = await withTrialBoot(comparison.boot, (run) => awaitWorkload(run, expectation));
  if (failure !== null) throw new Error(failure);
}

/** Waits until a trial runs the units and opens the ports. Returns what it lacks in the end, or null. */
export function awaitUnitsAndPorts(
  run: ServerRunner,
  comparison: Comparison,
): Promise<string | null> {
  const noSource = { subjects: [], source: {}, context: null };
  return awaitWorkload(run, { ...comparison, ...noSource, stage: "trial" });
}

/** Throws if the server that runs on this host differs from the source. */
export async function compareServer(comparison: Comparison): Promise<void> {
  const { boot } = comparison;
  const run = await findRunner(boot);
  if (run === null) throw new DataWorkerError(`server:${boot.name} does not run`, TRY_AGAIN);

  // Proxmox VE does not announce the address of a container.
  if (isGuest(boot)) {
    const enrollment = await Enrollment.open({ root: boot.root, boot });
    await announce(enrollment, enrollment.record.network.addresses, boot.mac);
  }

  const failure = await awaitWorkload(run, await loadExpectation(comparison, "start"));
  if (failure !== null) throw new Error(failure);
}

/** Returns how to run commands in a server; null if it does not run on this host. */
export function findRunner(
  { name, vmid }: Pick<ServerBoot, "name" | "vmid">,
): Promise<ServerRunner | null> {
  return vmid === undefined ? findRunningServer(name) : findRunningGuest(vmid);
}

async function loadExpectation(comparison: Comparison, stage: Stage): Promise<Expectation> {
  const { boot, workload, waived } = comparison;
  const enrollment = await Enrollment.open({ root: boot.root, boot });
  const common = { ...comparison, stage, context: describeSide(enrollment, "server") };
  const source = await loadSourceFacts(enrollment);
  if (source !== null) {
    const subjects = selectSubjects(SUBJECTS, source, stage);
    return { ...common, source, subjects: subjects.filter(({ name }) => !isWaived(name, waived)) };
  }

  console.error(
    `${NOTE}pentad 0.4.0 has made the copy, so only units and ports are compared in full`,
  );
  const subjects = workload.hasFirewall ? [ANY_FIREWALL] : [];
  return { ...common, source: { [ANY_FIREWALL.name]: { facts: [SOME_REFUSAL] } }, subjects };
}

async function mustWriteOwnAttributes({ boot, waived }: Comparison): Promise<void> {
  if (boot.isPrivileged) return;
  const found = [...await findReservedAttributes(`${boot.root}/rootfs`)]
    .map(([name, path]) => ({ key: `attribute:${name}`, what: `${name} of ${quote(path)}` }))
    .filter(({ key }) => !isWaived(key, waived)).slice(0, NAMED_MAX);
  if (found.length === 0) return;

  const attributes = found.map(({ what }) => what).join(", ");
  throw new Error(
    `the server could not write the extended attribute ${attributes}; ` +
      `use --privileged, or accept that with ${formatWaivers(found.map(({ key }) => key))}`,
  );
}

/** Returns null once the container has matched for a while, or else what it lacks in the end. */
async function awaitWorkload(run: ServerRunner, expectation: Expectation): Promise<string | null> {
  let deadline = performance.now() + BOOT_MS;
  let goodLooks = 0;
  for (;; await delay(POLL_MS)) {
    const { isBooted, differences } = await lookInside(run, expectation);
    goodLooks = differences.length === 0 ? goodLooks + 1 : 0;
    if (goodLooks === GOOD_LOOKS) return null;
    if (goodLooks > 0) continue;

    if (isBooted) deadline = Math.min(deadline, performance.now() + AFTER_BOOT_MS);
    if (performance.now() > deadline) return await explain(differences, run, expectation.stage);
    console.log(isBooted ? quote(differences[0]?.what ?? "") : "it boots");
  }
}

async function lookInside(run: ServerRunner, expectation: Expectation): Promise<Look> {
  const { boot, workload, waived, stage, subjects, source, context } = expectation;
  const isOpen = ({ key }: Difference) => !isWaived(key, waived);
  const read = (command: readonly string[]) => readOutput(run, command);

  try {
    await run(AWAIT_BOOT);
    const state = await readServerState(read);
    const differences = compareWorkload(workload, state).filter(isOpen);

    // The probes would only slow down a boot that is still under way.
    if (context !== null && (state.isBooted || differences.length === 0)) {
      const server = await readFacts(read, subjects, context);
      differences.push(...compareReadings(subjects, { source, server }, stage).filter(isOpen));
    }
    if (!(await read(["ip", "-oneline", "address"])).includes(` ${boot.address}/`)) {
      const what = `it does not have the address ${boot.address}`;
      differences.unshift({ key: "", what, mayNeedNetwork: true });
    }
    if (!(await read(["ip", "-oneline", "link"])).includes(`link/ether ${boot.mac} `)) {
      const remedy = "do not set a MAC address in the source's network configuration";
      differences.unshift({ key: "", what: `it has replaced its MAC ${boot.mac}`, remedy });
    }
    return { isBooted: state.isBooted, differences };
  } catch (error) {
    const what = `its systemd does not answer: ${quote(messageOf(error))}`;
    return { isBooted: false, differences: [{ key: "", what }] };
  }
}

/** It quotes the first unit's log, because a trial's journal is discarded with its other writes. */
async function explain(
  all: readonly Difference[],
  run: ServerRunner,
  stage: Stage,
): Promise<string> {
  const unit = all.find(({ key }) => key.startsWith("unit:"))?.key.slice("unit:".length);
  const journal = ["journalctl", "--boot", "--quiet", "--output=cat", "--lines=2"];
  const log = unit && await run([...journal, `_SYSTEMD_UNIT=${unit}`]).catch(() => null);
  return explainDifferences(all, stage, log && log.out ? `${unit} says: ${quote(log.out)}` : null);
}

function isWaived(key: string, waived: readonly string[]): boolean {
  return waived.some((waiver) => matchesWaiver(key, waiver));
}

function quote(untrusted: string): string {
  const text = untrusted.replace(/[\p{C}\s]+/gu, " ").trim();
  return text.length <= QUOTE_MAX
    ? text
    : `…${text.slice(-QUOTE_MAX).replace(/^\S{0,40}(?= )/, "")}`;
}
