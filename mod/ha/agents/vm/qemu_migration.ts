/**
 * Live migration of a virtual machine by QEMU (docs/devel/migration; qapi/migration.json). On the
 * target node, QEMU is started with the same command line, halted, and waits at a TCP port. On the
 * source node, QEMU sends the guest's memory there while the guest runs, and then halts the guest
 * to send the rest. Both ends authenticate by TLS with a key that is unique to this migration
 * (docs/system/tls: pre-shared keys), so that nobody else can read or inject guest memory.
 * QEMU opens the disks of a waiting virtual machine without write access. With
 * `late-block-activate`, it acquires write access only when the virtual machine is allowed to run.
 *
 * Once everything has been sent, the guest stays halted on the source node, and runs on the target
 * node once pentad allows it. A virtual machine that was never allowed to run is killed, because an
 * orderly shutdown could write to its disks.
 *
 * @module
 */
import { formatHost } from "../../../base/address.ts";
import { toHex } from "../../../base/codec/bytes.ts";
import type { ResourceId } from "../../../base/id.ts";
import { after, type Instant, type Millis } from "../../../base/time.ts";
import type { VmAction } from "../action.ts";
import { type Done, once, readNote, type Starting } from "../agent_driver.ts";
import {
  type Arrival,
  type MigrationGround,
  migrationName,
  type MigrationTarget,
} from "../migration.ts";
import type { Failure } from "../ocf/ocf.ts";
import type { QemuStart, VmPorts } from "./qemu_start.ts";
import { statusIn } from "./qmp.ts";
import type { QmpCommand } from "./qmp_client.ts";
import { quoteOption } from "./qemu_command.ts";
import { isObject } from "../../../base/codec/json.ts";

/**
 * Name of the QEMU object that holds the TLS credentials for an incoming live migration. The object
 * is deleted once the virtual machine runs, so its presence shows that the virtual machine was
 * never allowed to run.
 */
export const ARRIVAL_OBJECT = "arrival";
/**
 * Name prefix of the QEMU object that holds the TLS credentials for an outgoing live migration; the
 * migration's number is appended.
 */
const PASSAGE_OBJECT = "passage";
/** Lists the names of the QEMU objects of a virtual machine. */
export const LIST_OBJECTS: QmpCommand = { execute: "qom-list", arguments: { path: "/objects" } };
/**
 * Time limit for a migration. If it takes longer, the guest changes its memory faster than QEMU can
 * send it, so the migration is cancelled.
 */
const SEND_MS: Millis = 15 * 60_000;
/** Maximum bandwidth in bytes per second, so high that only the network limits a migration. */
const BANDWIDTH = 10 * 1024 ** 3;
/** How long the guest may be halted at the end of a migration. */
const DOWNTIME_MS: Millis = 300;
/**
 * How long QEMU on the target node may take to finish loading the guest. All memory has already
 * arrived at that point, so the time depends only on QEMU and its disks.
 */
const LOAD_MS: Millis = 10_000;
/** How long QEMU may take to cancel a migration. */
const CANCEL_MS: Millis = 10_000;
const WORDS_MAX = 240;
/** The user name in the pre-shared key file, which has only one entry. */
const USER = "pentad";

/** The host services that both ends of a migration use. */
export interface MigrationPorts extends VmPorts {
  readonly migrationKey: (name: string) => Uint8Array;
}

/** The progress of a migration, from `query-migrate`. */
export interface MigrationState {
  readonly status: string;
  readonly why: string;
  /** The TCP port on which QEMU listens for an incoming migration; 0 if there is none. */
  readonly port: number;
}

/**
 * Parses the answer to `query-migrate`. The guest may have compromised its QEMU process, so nothing
 * in the answer is trusted.
 */
export function migrationIn(value: unknown): MigrationState {
  const status = isObject(value) && typeof value.status === "string" ? value.status : "none";
  const words = isObject(value) && typeof value["error-desc"] === "string"
    ? value["error-desc"]
    : "";
  const places = isObject(value) ? value["socket-address"] : null;
  const place: unknown = Array.isArray(places) ? places[0] : null;
  const word = isObject(place) && typeof place.port === "string" ? place.port : "";
  const port = /^\d{1,5}$/.test(word) ? Number(word) : 0;
  const known = port > 0 && port <= 0xffff;
  return { status, why: words.slice(0, WORDS_MAX), port: known ? port : 0 };
}

/** True if the answer to {@link LIST_OBJECTS} contains an object with this name. */
export function hasObject(value: unknown, name: string): boolean {
  return Array.isArray(value) && value.some((each) => isObject(each) && each.name === name);
}

/** Carries out a live migration, on the source node or on the target node. */
export class QemuMigration {
  readonly #ports: MigrationPorts;
  readonly #start: QemuStart;
  readonly #calledOff = new Set<ResourceId>();

  constructor(ports: MigrationPorts, start: QemuStart) {
    this.#ports = ports;
    this.#start = start;
  }

  receive(
    spec: Starting<VmAction>,
    { live, host, boot }: MigrationGround,
    done: (failure: Failure | null, arrival?: Arrival) => void,
  ): void {
    const begun = this.#start.begin(spec);
    if ("why" in begun) return done(begun);
    const unsafe = begun.start.config.disks.find(({ cache }) => cache === "unsafe");
    if (unsafe !== undefined) {
      const disk = `${unsafe.bus}${unsafe.at}`;
      return done(
        once(
          `${disk} has cache=unsafe: the new node would miss data that has not been written yet`,
        ),
      );
    }
    const { id } = spec;
    const folder = this.#keep(id, migrationName(id, live, boot));
    // QEMU reads the migration's TLS key only when the source node connects, so the key file is
    // kept until the virtual machine runs or is stopped.
    if (!folder.startsWith("/")) return done(once(folder));
    const failed = (failure: Failure) => {
      this.#ports.guest.forgetKey(id);
      done(failure);
    };
    const words = [
      ...[
        "-object",
        `tls-creds-psk,id=${ARRIVAL_OBJECT},endpoint=server,dir=${quoteOption(folder)}`,
      ],
      ...["-incoming", "defer"],
    ];
    this.#start.launch(spec, begun, { words, note: { received: true } }, (failure) => {
      if (failure !== null) return failed(failure);
      const commands = [
        command("migrate-set-capabilities", { capabilities: [on("late-block-activate")] }),
        command("migrate-set-parameters", { "tls-creds": ARRIVAL_OBJECT }),
        command("migrate-incoming", { uri: `tcp:${formatHost(host)}:0` }),
        command("query-migrate"),
      ];
      this.#start.talk(id, commands, (result) => {
        if ("why" in result) return failed(once(result.why));
        const { port } = migrationIn(result.answers.at(-1));
        if (port === 0) {
          return failed(once("QEMU's monitor did not report the migration port"));
        }
        done(null, { port, build: this.#start.buildOf(begun.start) });
      });
    });
  }

  resume(spec: Starting<VmAction>, done: Done): void {
    const begun = this.#start.begin(spec);
    if ("why" in begun) return done(begun);
    const { start } = begun;
    this.#awaitLoaded(spec.id, after(this.#ports.clock.now(), LOAD_MS), (failure) => {
      if (failure !== null) return done(failure);
      this.#start.connect(spec, start, (unconnected) => {
        if (unconnected !== null) return done(unconnected);
        this.#start.letRun(start, (why) => {
          if (why !== null) return done(why);
          // Delete the QEMU object with the migration's credentials: as long as it exists, health
          // checks treat a paused virtual machine as never having run here. If the deletion fails,
          // the virtual machine runs anyway.
          this.#start.talk(spec.id, [command("object-del", { id: ARRIVAL_OBJECT })], () => {
            this.#ports.guest.forgetKey(spec.id);
            done(null);
          });
        });
      });
    });
  }

  handOver(
    { id, live, to }: {
      readonly id: ResourceId;
      readonly live: number;
      readonly to: MigrationTarget;
    },
    done: Done,
  ): void {
    this.#calledOff.delete(id);
    const end: Done = (failure) => {
      this.#calledOff.delete(id);
      this.#ports.guest.forgetKey(id);
      done(failure);
    };
    const known = this.#unlike(id, to);
    if (known !== null) return end(once(known));
    const sent = () => this.#confirm(id, end);
    const watch = () => {
      const until = after(this.#ports.clock.now(), SEND_MS);
      this.#watch({ id, until, over: null }, (failure) => failure === null ? sent() : end(failure));
    };
    const object = `${PASSAGE_OBJECT}-${live}`;
    const asks = [command("query-status"), command("query-migrate"), LIST_OBJECTS];
    this.#start.talk(id, asks, (result) => {
      if ("why" in result) return end(once(result.why));
      const [state, migration, objects] = result.answers;
      const status = statusIn(state);
      // If QEMU already has the credentials object for this migration, an earlier incarnation of
      // the daemon began the migration, and QEMU continued it. The migration status "completed" is
      // not proof of success: for a running virtual machine, it refers to the migration that
      // brought it here.
      if (hasObject(objects, object)) {
        if (status === "postmigrate") return sent();
        if (UNDER_WAY.has(migrationIn(migration).status)) return watch();
      } else if (UNDER_WAY.has(migrationIn(migration).status)) {
        // QEMU is still running a different migration, which the manager ordered earlier. It is
        // obsolete, so cancel it.
        return this.#start.talk(id, [command("migrate_cancel")], () => {
          end(once("an earlier migration is still in progress"));
        });
      }
      if (status !== "running") {
        return end(once(`the virtual machine is not running: its state is "${status}"`));
      }
      const folder = this.#keep(id, migrationName(id, live, to.boot));
      if (!folder.startsWith("/")) return end(once(folder));
      // A failed migration leaves its credentials object behind in QEMU. Delete it, because the new
      // one needs the same name.
      this.#start.talk(id, [command("object-del", { id: object })], () => {
        this.#start.talk(id, sending(folder, object, to), (sent) => {
          if ("why" in sent) return end(once(sent.why));
          watch();
        });
      });
    });
  }

  callOff(id: ResourceId): void {
    this.#calledOff.add(id);
  }

  /**
   * Returns why the local virtual machine cannot be live-migrated to the target node, for example
   * because its virtual hardware would differ there; null if it can.
   */
  #unlike(id: ResourceId, { build }: MigrationTarget): string | null {
    const action = this.#started(id);
    if (action?.build === undefined) {
      return 'another version of pentad started the virtual machine: use "pentad ha relocate" instead';
    }
    return action.build === build
      ? this.#start.disks.migrationFault(action.disks ?? [])
      : "the definition of the virtual machine has changed since it was started, or the " +
        "hosts' processors differ";
  }

  /**
   * Returns the parameters that were saved when the virtual machine was started on this node; null
   * if this version of pentad cannot read them.
   */
  #started(id: ResourceId): VmAction | null {
    const action = readNote(this.#ports.process.note(id) ?? "")?.action;
    return action?.kind === "vm" && action.by === "qemu" ? action : null;
  }

  /**
   * Called once all memory has been sent, while the guest is not running on either node. The guest
   * resumes here if the target has lost its connection to a replicated disk in the meantime,
   * because the target could not use that disk.
   */
  #confirm(id: ResourceId, done: Done): void {
    this.#start.disks.confirm(id, this.#started(id)?.disks ?? [], (failure) => {
      if (failure === null) return done(null);
      this.#start.talk(id, [command("cont")], () => done(failure));
    });
  }

  /**
   * Polls the migration until it has finished. QEMU's monitor might not answer during the final
   * memory transfer, so unanswered queries are retried. `over` is the time by which a cancellation
   * must have taken effect; it is null until the first attempt to cancel.
   */
  #watch(
    { id, until, over }: {
      readonly id: ResourceId;
      readonly until: Instant;
      readonly over: Instant | null;
    },
    done: Done,
  ): void {
    const { clock } = this.#ports;
    const again = (last = over) =>
      this.#start.later(() => this.#watch({ id, until, over: last }, done));
    this.#start.talk(id, [command("query-migrate")], (result) => {
      const now = clock.now();
      if ("answers" in result) {
        const { status, why } = migrationIn(result.answers[0]);
        if (status === "completed") return done(null);
        if (!UNDER_WAY.has(status)) {
          return done(
            once(`QEMU aborted the migration: ${why === "" ? `its state is "${status}"` : why}`),
          );
        }
      } else if (result.absent) return done(once(result.why));
      if (over !== null && now >= over) {
        return done(once("QEMU did not cancel the migration in time"));
      }
      if (now < until && !this.#calledOff.has(id)) return again();
      // Keep polling after the cancellation, because the migration may still complete first.
      const last = over ?? after(now, CANCEL_MS);
      this.#start.talk(id, [command("migrate_cancel")], () => again(last));
    });
  }

  #awaitLoaded(id: ResourceId, end: Instant, done: Done): void {
    this.#start.talk(id, [command("query-status"), command("query-migrate")], (result) => {
      if ("why" in result) return done(once(result.why));
      const [status, migration] = result.answers;
      const { status: loaded } = migrationIn(migration);
      if (statusIn(status) === "paused" && loaded === "completed") return done(null);
      if (this.#ports.clock.now() >= end) {
        return done(
          once(`the guest's memory is incomplete: the migration status is "${loaded}"`),
        );
      }
      this.#start.later(() => this.#awaitLoaded(id, end, done));
    });
  }

  /**
   * Stores the pre-shared TLS key of a migration in a file that QEMU reads. Returns the directory
   * of that file, or an error message.
   */
  #keep(id: ResourceId, name: string): string {
    const key = toHex(this.#ports.migrationKey(name));
    return this.#ports.guest.keepKey(id, `${USER}:${key}\n`);
  }
}

const UNDER_WAY: ReadonlySet<string> = new Set([
  ...["setup", "active", "device", "pre-switchover", "wait-unplug", "cancelling"],
]);

function on(capability: string) {
  return { capability, state: true };
}

function sending(folder: string, id: string, { host, port }: MigrationTarget): QmpCommand[] {
  return [
    command("object-add", {
      ...{ "qom-type": "tls-creds-psk", id, endpoint: "client" },
      ...{ dir: folder, username: USER },
    }),
    // `return-path`: the source waits until the target confirms that everything has arrived.
    // `auto-converge`: a guest that changes its memory faster than QEMU can send it is slowed down.
    command("migrate-set-capabilities", {
      capabilities: [on("return-path"), on("auto-converge")],
    }),
    command("migrate-set-parameters", {
      ...{ "tls-creds": id, "max-bandwidth": BANDWIDTH },
      ...{ "downtime-limit": DOWNTIME_MS },
    }),
    command("migrate", { uri: `tcp:${formatHost(host)}:${port}` }),
  ];
}

function command(execute: string, args?: Readonly<Record<string, unknown>>): QmpCommand {
  return args === undefined ? { execute } : { execute, arguments: args };
}
