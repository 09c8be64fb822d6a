/** Tells which part of the cluster is missing or behind, while the services go on. Pure. @module */
import type { NodeStatus, StatusDocument } from "../../node/view.ts";
import { showDiskName } from "../../base/volumes/labels.ts";
import { timingOf } from "../../base/timing.ts";
import { formatWork } from "../disk_warnings.ts";
import { hasMoved } from "../address_warnings.ts";
import { needsConfirmation } from "../outlook.ts";
import { replaceCommand } from "../services/waiting.ts";
import { LOST_BEATS, profileOf } from "../standing.ts";
import {
  type Account,
  followsFromAbsence,
  followsFromWitness,
  isAboutService,
  isSymptom,
  lacksWitness,
  listAbsentHosts,
  listPresentHosts,
  type Remark,
  type Scene,
} from "./account.ts";
import { findHost, isServing, type ServiceState } from "./service_states.ts";
import {
  describeAbsence,
  formatRoughly,
  mentions,
  showWitnessPlace,
  subjectOf,
} from "./wording.ts";

/** Tells of the hosts that are absent, if no service waits for them. */
export function tellOfAbsentHosts(scene: Scene): Account[] {
  const { status } = scene;
  const hosts = listAbsentHosts(status).filter(({ failed }) => failed === undefined);
  // A host that has lost its own network, or has moved, must not blame the others.
  const isCutOff = status.interfaces.length > 0 && status.interfaces.every(({ up }) => !up);
  if (hosts.length === 0 || isCutOff || hasMoved(status)) return [];

  const isWitnessAway = lacksWitness(status);
  const witness = isWitnessAway ? ", and the witness does not answer either" : "";
  const { names, agree } = subjectOf(hosts);
  const hasCopies = (status.disks?.length ?? 0) + (status.databases?.length ?? 0) > 0;
  const situation = {
    grade: status.quorate ? "warn" : "bad",
    cause: "host-down",
    facts: [`${describeAbsence(hosts)}${witness}.`, ...describeSurvivors(scene)],
    activity: hasCopies
      ? `When ${names} ${agree("returns", "return")}, pentad brings ` +
        `${agree("its", "their")} replicas up to date by itself.`
      : "",
    steps: adviseOnAbsence(hosts, status),
  } as const;
  const covers = (remark: Remark) =>
    followsFromAbsence(remark, hosts, status) || (isWitnessAway && followsFromWitness(remark));
  return [{ situation, covers }];
}

/** Says what runs on the remaining hosts, and what the next failure would mean. */
function describeSurvivors({ status, services }: Scene): string[] {
  const present = listPresentHosts(status);
  const running = services.filter((service) =>
    isServing(service) && present.some(({ name }) => name === findHost(service))
  );
  const exposed = running.filter(({ whole }) => whole.protection?.code !== "ha.protected");
  const sentences: string[] = [];

  if (exposed.length > 0) {
    const { names, agree } = subjectOf(exposed);
    sentences.push(
      `${describeRunning(exposed)}, but ${agree("has", "have")} no standby: if ` +
        `${present.length === 1 ? subjectOf(present).names : "another host"} fails too, ${names} ` +
        `${agree("is", "are")} down.`,
    );
  } else if (running.length > 0) {
    sentences.push(`${describeRunning(running)}, and would still survive the loss of a host.`);
  }
  if (!status.quorate) {
    sentences.push("This host has no quorum, so the configuration cannot be changed.");
  }
  return sentences;
}

/** Returns a clause such as `shop runs on nodeB`. */
function describeRunning(services: readonly ServiceState[]): string {
  const { names, agree } = subjectOf(services);
  const hosts = [...new Set(services.flatMap((service) => findHost(service) ?? []))].toSorted();
  const where = hosts.length === 0 ? "" : ` on ${subjectOf(hosts.map((name) => ({ name }))).names}`;
  return `${names} ${agree("runs", "run")}${where}`;
}

function adviseOnAbsence(hosts: readonly NodeStatus[], status: StatusDocument): string[] {
  const { names, agree } = subjectOf(hosts);
  const start = `Start ${names}, or repair ${agree("its", "their")} network.`;
  if (!status.quorate) {
    const isWitnessAway = lacksWitness(status);
    const lost = isWitnessAway ? `${names} and the witness are` : `${names} ${agree("is", "are")}`;
    return [
      isWitnessAway ? `Start ${names} and the witness, or repair the network to them.` : start,
      "Do not reboot this host meanwhile, because it starts nothing without a quorum.",
      `If ${lost} lost for good, switch ${names} off, and run pentad config force-single ` +
      "--accept-risk=data-loss",
    ];
  }

  const [lost] = hosts.filter(({ state }) => state === "down");
  // While HA is disarmed, a death can be neither proven nor confirmed.
  if (lost === undefined || status.ha.mode === "disarmed") return [start];
  const replace = `install a new host with that name, and run ${replaceCommand(lost.name, status)}`;
  if (status.ha.dead.includes(lost.name) || !needsConfirmation(lost)) {
    return [start, `If ${lost.name} is lost for good, ${replace}`];
  }
  // No member can be replaced until its death is certain.
  const confirm = `run pentad node confirm-dead ${lost.name} --yes`;
  return [start, `If ${lost.name} is lost for good, switch it off, and ${confirm}`];
}

/**
 * Tells of the replicas whose host is no longer a member, after `config force-single` or in the middle
 * of a replacement. That host cannot return, so the only step is a new one.
 */
export function tellOfRemovedHosts(scene: Scene): Account[] {
  const { status } = scene;
  const { nodes, disks = [], databases = [], ha } = status;
  if (!status.quorate) return [];

  const present = listPresentHosts(status).map(({ name }) => name);
  const usable = [...disks, ...databases]
    .filter(({ current }) => current.some((node) => present.includes(node)));
  const holders = new Set(usable.flatMap((each) => each.nodes));
  const removed = [...holders].filter((name) => nodes.every((node) => node.name !== name));

  return removed.map((name): Account => {
    const facts = [`${name} is no longer a member of the cluster.`, ...describeSurvivors(scene)];
    const isUnconfirmed = ha.out.includes(name);
    const situation = {
      grade: isUnconfirmed ? "bad" : "warn",
      cause: "host-removed",
      facts,
      activity: isUnconfirmed ? `pentad starts nothing while ${name} may still be running.` : "",
      steps: [
        isUnconfirmed
          ? `Make sure that ${name} is off, and run pentad node confirm-dead ${name} --yes`
          : `Install a new host with the name ${name}, and run ${replaceCommand(name, status)}`,
      ],
    } as const;
    const covers = (remark: Remark) =>
      followsFromAbsence(remark, [{ name }], status) || remark.cause === "single-node" ||
      (remark.code === "ha.out" && mentions(remark.what, name));
    return { situation, covers };
  });
}

/** Tells of the first seconds of a silence, in which a host does not count as down yet. */
export function tellOfLateHosts({ status }: Scene): Account[] {
  const { beatMs, deadMs } = timingOf(profileOf(status));
  // The loss of a leader is noticed sooner than that of a few heartbeats.
  const lateMs = status.config.writable ? LOST_BEATS * beatMs : beatMs;
  const late = [
    ...listPresentHosts(status).filter(({ silent_ms: ms }) => (ms ?? 0) > lateMs),
    ...listFadingHosts(status),
  ];
  if (late.length === 0) return [];

  const { names, agree } = subjectOf(late);
  const situation = {
    grade: "note",
    cause: "host-late",
    facts: [`${describeAbsence(late)}.`],
    activity: `pentad counts ${names} as down if ${agree("it stays", "they stay")} silent for ` +
      `${formatRoughly(deadMs)}.`,
    steps: [],
  } as const;
  const covers = ({ code, what }: Remark) =>
    code === "heartbeat.isolated"
      ? late.some(({ name }) => what.startsWith(`${name} `))
      : ["config.no-leader", "ha.guard-low"].includes(code) || (!status.quorate && isSymptom(code));
  return [{ situation, covers }];
}

/**
 * A dead host counts as isolated for a moment, because its last write to a shared disk is seen after
 * its last heartbeat. A host that is really isolated keeps giving signs of life.
 */
export function listFadingHosts(status: StatusDocument): NodeStatus[] {
  const { beatMs } = timingOf(profileOf(status));
  return status.nodes.filter(({ state, silent_ms: ms }) =>
    state === "isolated" && (ms ?? 0) > LOST_BEATS * beatMs
  );
}

/** Tells of a witness that a host does not reach, while all hosts are there. */
export function tellOfWitness({ status, services }: Scene): Account[] {
  const { witness } = status;
  const voters = listPresentHosts(status).filter(({ vote }) => vote > 0);
  const isLost = lacksWitness(status) || isWitnessLostUnseen(status);
  if (witness === undefined || !(witness.votes || isLost)) return [];
  const cut = voters.filter(({ name }) => !witness.reached_by.includes(name));
  if (cut.length === 0) return [];

  const places = witness.places.map(showWitnessPlace);
  const place = places.length === 0 ? "" : ` at ${places.join(" and ")}`;
  const facts = [
    isLost
      ? `The witness${place} does not answer.`
      : `${subjectOf(cut).names} does not reach the witness${place}.`,
  ];
  const running = services.filter(isServing);
  if (running.length > 0) {
    facts.push(`${describeRunning(running)}, but if a host fails now, there is no failover.`);
  }

  const situation = {
    grade: "warn",
    cause: "witness-down",
    facts,
    activity: "pentad keeps trying to reach the witness, and failovers resume when it answers.",
    steps: [
      "Start the witness, or repair the network to it.",
      "If the witness is lost for good, choose another machine, and run pentad witness set root@HOST",
    ],
  } as const;
  return [{ situation, covers: followsFromWitness }];
}

/** True for a witness that was lost before the present pair had reached it, and so has no vote yet. */
function isWitnessLostUnseen({ witness, votes, streams }: StatusDocument): boolean {
  if (witness === undefined || witness.votes || votes.expected !== 2) return false;
  return witness.reached_by.length === 0 &&
    streams.some(({ name, state }) => name === "storage" && state === "failed");
}

/** Tells of the replicas that are being brought up to date. */
export function tellOfCatchingUp({ status, services }: Scene): Account[] {
  const present = listPresentHosts(status).map(({ name }) => name);
  return (status.disks ?? []).flatMap((disk): Account[] => {
    const { nodes, current, faults, work } = disk;
    const [behind] = nodes.filter((node) => !current.includes(node));
    const [holder] = current;
    if (behind === undefined || holder === undefined || faults.length > 0) return [];
    if (work?.doing !== "copying" || !nodes.every((node) => present.includes(node))) return [];

    const users = services.filter(({ members }) =>
      members.some(({ id, disks }) => id === `disk:${disk.name}` || disks?.includes(disk.name))
    );
    const name = users.length === 0 ? `disk ${showDiskName(disk)}` : subjectOf(users).names;
    const situation = {
      grade: "warn",
      cause: "catching-up",
      facts: [
        `The replica of ${name} on ${behind} is out of date, so ${behind} cannot take over yet.`,
      ],
      activity: `pentad is copying the changes to ${behind}: ${formatWork(work, disk.size_bytes)}.`,
      steps: [`Keep ${holder} running until the copy has finished.`],
    } as const;
    const covers = (remark: Remark) =>
      (remark.code === "storage.copy-old" && mentions(remark.what, showDiskName(disk))) ||
      (["copy-old", "sole-owner"].includes(remark.cause ?? "") &&
        isAboutService(remark, ["ha.unprotected"], users)) ||
      remark.code === "ha.sole-owner";
    return [{ situation, covers }];
  });
}
