/** The commands that the daemon runs on a host for a replicated disk: drbdadm(8), and pentad's own. @module */
import { ASK_COMMAND, PROMOTION } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import type { Program } from "../../../../mod/sim/plant.ts";
import type { World } from "../../../../mod/sim/world.ts";
import { DISK, type SimReplicatedDisk } from "./replicated_disk.ts";

const LOOK_MS: Millis = 20;
/** How many times DRBD tries to become the primary during one command. */
const TRIES = 4;
const PAUSE_MS: Millis = 500;
/** How many times pentad's shell script retries a DRBD role change, and the delay between tries. */
const [SCRIPT_TRIES, SCRIPT_PAUSE_MS] = [10, 200];
/**
 * Exit statuses of drbdadm: unknown resource, request refused, and not allowed in the current
 * state.
 */
const [UNKNOWN, REFUSED, WRONG_STATE] = [10, 11, 17];

/** Returns the simulated programs on the host with this index, keyed by name. */
export function copyPrograms(
  world: World,
  disk: SimReplicatedDisk,
  at: number,
): ReadonlyMap<string, Program> {
  const place = disk.places[at];
  const drbdadm: Program = ([verb], done) => {
    const isKnown = place?.drbd.isUp === true;
    if (!isKnown) return later(world, () => done(UNKNOWN));
    const { drbd } = place;
    if (verb === "role") {
      return later(world, () => done(0, drbd.isPrimary ? "Primary" : "Secondary"));
    }
    // The kernel completes a role change even if drbdadm is killed.
    if (verb === "primary") promote(world, { disk, at, tries: TRIES }, done);
    else demote(world, { disk, at }, done);
    return nothing;
  };
  return new Map<string, Program>([
    [ASK_COMMAND, (_args, done) => {
      if (place === undefined) return later(world, () => done(REFUSED));
      return place.helpers.start({ event: PROMOTION, about: DISK }, done);
    }],
    ["drbdadm", drbdadm],
    ["drbdsetup", (_args, done) => later(world, () => done(0, place?.lines))],
    // The script through which drivers read or change the role: `sh -c SCRIPT sh VERB DISK`.
    ["sh", ([, , , verb = ""], done) => {
      if (verb === "role") return drbdadm([verb], done);
      repeat(world, { drbdadm, verb, tries: SCRIPT_TRIES }, done);
      return nothing;
    }],
  ]);
}

/** Retries drbdadm for as long as the role cannot be changed, as `ha/agents/disk/drbd.ts` does. */
function repeat(
  world: World,
  script: { readonly drbdadm: Program; readonly verb: string; readonly tries: number },
  done: Parameters<Program>[1],
): void {
  const { drbdadm, verb, tries } = script;
  drbdadm([verb], (status) => {
    if (verb === "secondary" && status === UNKNOWN) return done(0);
    const isBusy = status === REFUSED || status === UNKNOWN ||
      (verb === "primary" && status === WRONG_STATE);
    if (!isBusy || tries === 0) return done(status);
    world.after(SCRIPT_PAUSE_MS, () => repeat(world, { ...script, tries: tries - 1 }, done));
  });
}

interface Target {
  readonly disk: SimReplicatedDisk;
  readonly at: number;
}

type Done = (status: number) => void;

function promote(world: World, target: Target & { readonly tries: number }, done: Done): void {
  const { disk, at, tries } = target;
  const { pair, places } = disk;
  const drbd = places[at]?.drbd;
  if (drbd?.isUp !== true) return;
  if (drbd.isPrimary) return done(0);
  if (drbd.own !== "UpToDate") return done(WRONG_STATE);
  if (tries === 0) return done(REFUSED);
  pair.promote(drbd);
  disk.settle();
  const look = () => {
    if (drbd.isUp && drbd.isAsking) return void world.after(LOOK_MS, look);
    const isOver = drbd.isPrimary || drbd.own !== "UpToDate";
    const again = () => promote(world, { ...target, tries: tries - 1 }, done);
    world.after(isOver ? 0 : PAUSE_MS, again);
  };
  look();
}

function demote(world: World, target: Target, done: Done): void {
  const { disk, at } = target;
  const drbd = disk.places[at]?.drbd;
  if (drbd?.isUp !== true) return;
  if (!drbd.isPrimary) return done(0);
  if (disk.isOpen(at)) return done(REFUSED);
  disk.pair.demote(drbd);
  disk.settle();
  world.after(LOOK_MS, () => demote(world, target, done));
}

function later(world: World, run: () => void): () => void {
  world.after(LOOK_MS, run);
  return nothing;
}

function nothing(): void {
  // Killing a simulated DRBD command has no effect: it either finishes quickly or cannot be killed.
}
