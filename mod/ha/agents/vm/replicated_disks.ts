/**
 * The replicated disks of virtual machines. The disks move with their virtual machine: its node
 * becomes the only one that writes to them, and releases them when the virtual machine has stopped.
 *
 * @module
 */
import { type ResourceId, resourceId } from "../../../base/id.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessPort, Undo } from "../../../host/ports.ts";
import type { GuestAction } from "../action.ts";
import { type Done, once, type Starting } from "../agent_driver.ts";
import { Drbd, LOOK_MS, untilDone, wordsOf } from "../disk/drbd.ts";
import type { Failure } from "../ocf/ocf.ts";
import type { DiskPlace } from "./late_disks.ts";

/** Shell script that prints a DRBD disk's local role, device path and size in sectors. */
const FIND = untilDone(["notReady"]) +
  'device=$(drbd sh-dev "$2") && echo "$device" && cat "/sys/class/block/${device##*/}/size"';
const SECTOR_BYTES = 512;
const FOUND = /^(Primary|Secondary)\S*\n(\/dev\/[\w.-]+)\n([1-9]\d{0,14})\n$/;
/** The output of `drbdadm dstate` when the nodes are connected and both copies are up to date. */
const BOTH_CURRENT = "UpToDate/UpToDate";

type Spec = Starting<GuestAction>;

/** Acquires and releases replicated disks for virtual machines. */
export class VmDisks {
  readonly #processes: ProcessPort;
  readonly #drbd: Drbd;
  /**
   * For each replicated disk, the virtual machine that uses it or is about to. This keeps two
   * concurrent starts from acquiring the same disk.
   */
  readonly #users = new Map<string, Spec>();

  constructor(processes: ProcessPort) {
    this.#processes = processes;
    this.#drbd = new Drbd(processes);
  }

  /**
   * Locates a virtual machine's replicated disks on this host, and checks that it may use them
   * here.
   */
  find(
    spec: Spec,
    names: readonly string[],
    done: (found: Failure | readonly DiskPlace[]) => void,
  ): void {
    const found: DiskPlace[] = [];
    const find = (name: string, next: Done) =>
      this.#find(spec, name, (place) => {
        if ("why" in place) return next(place);
        found.push(place);
        if (place.isShared) next(null);
        else this.#drbd.ask(spec, name, next);
      });
    eachInTurn(names, find, (failure) => {
      if (failure !== null) this.release(spec.id);
      done(failure ?? found);
    });
  }

  /**
   * Frees the disks of a virtual machine that has stopped or was not started, so that others can
   * use them.
   */
  release(id: ResourceId): void {
    for (const [name, user] of this.#users) if (user.id === id) this.#users.delete(name);
  }

  /** Returns the cleanup steps that make this node the DRBD secondary for the given disks. */
  demotions(places: readonly DiskPlace[]): readonly Undo[] {
    return places.filter(({ isShared }) => !isShared).map(({ name }) => this.#drbd.demotion(name));
  }

  /**
   * Makes this node the writer (DRBD primary) of the given disks. The caller must first record the
   * cleanup steps from {@link demotions}.
   */
  promote(
    spec: { readonly id: ResourceId; readonly timeoutMs: Millis },
    places: readonly DiskPlace[],
    done: Done,
  ): void {
    const own = places.filter(({ isShared }) => !isShared);
    eachInTurn(own, ({ name }, next) => this.#drbd.promote(spec, name, next), done);
  }

  /**
   * Returns why a virtual machine with the replicated disks `names` cannot migrate live from here;
   * null if it can. It cannot if one of the disks is also a separate resource (`disk:NAME`),
   * because that resource keeps the disk on this node until it is stopped.
   */
  migrationFault(names: readonly string[]): string | null {
    const name = names.find((each) => this.#isResource(each));
    return name === undefined
      ? null
      : `disk:${name} is also a separate resource, which cannot be migrated live: remove ` +
        `that resource`;
  }

  /**
   * Fails unless, for each of the replicated disks `names`, the node with the other copy is
   * connected and that copy is up to date.
   */
  confirm(id: ResourceId, names: readonly string[], done: Done): void {
    eachInTurn(names, (name, next) => {
      const command = ["drbdadm", "dstate", name];
      this.#drbd.run({ id, command, timeoutMs: LOOK_MS, role: "look" }, (result) => {
        if (result.status === 0 && result.output.trim() === BOTH_CURRENT) return next(null);
        next(once(`the other copy of disk ${name} is not current: ${wordsOf("dstate", result)}`));
      });
    }, done);
  }

  #isResource(name: string): boolean {
    return this.#processes.note(resourceId(`disk:${name}`)) !== null;
  }

  #find(spec: Spec, name: string, done: (found: Failure | DiskPlace) => void): void {
    const isShared = this.#isResource(name);
    const user = this.#users.get(name);
    if (user !== undefined && user.id !== spec.id && !user.calledOff()) {
      return done(once(`${user.id} is using disk ${name}`));
    }
    this.#users.set(name, spec);
    this.#lookOnceAttached(spec, name, (result) => {
      const [, role, device = "", sectors] = FOUND.exec(result.output) ?? [];
      if (result.status !== 0 || role === undefined) {
        const why = `disk ${name} is not ready here: ${wordsOf("role", result)}`;
        return done({ why, scope: "node" });
      }
      if (role === "Primary" && !isShared) {
        const why =
          `disk ${name} is in use on this node: stop using it, then run drbdadm secondary`;
        return done(once(`${why} ${name}`));
      }
      if (role !== "Primary" && isShared) {
        return done(
          once(`disk:${name} has not started yet; add an ordering rule to start it first`),
        );
      }
      done({ name, isShared, device, bytes: Number(sectors) * SECTOR_BYTES });
    });
  }

  /** After a boot, the daemon may still be attaching the disk. It answers once it has done so. */
  #lookOnceAttached({ id }: Spec, name: string, done: (result: OperationResult) => void): void {
    const command = ["sh", "-c", FIND, "sh", "role", name];
    const look = { id, command, timeoutMs: LOOK_MS, role: "look" } as const;
    this.#drbd.run(look, (result) => {
      if (result.status === 0 && FOUND.test(result.output)) return done(result);
      this.#drbd.ask({ id }, name, () => this.#drbd.run(look, done));
    });
  }
}

/** Processes the items in sequence, and stops at the first failure. */
function eachInTurn<Item>(
  [item, ...others]: readonly Item[],
  work: (item: Item, next: Done) => void,
  done: Done,
): void {
  if (item === undefined) return done(null);
  work(item, (failure) => failure === null ? eachInTurn(others, work, done) : done(failure));
}
