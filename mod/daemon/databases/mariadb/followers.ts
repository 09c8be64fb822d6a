/**
 * Finds out how far the writer's followers have come. Only they know that, and they may hang, so a
 * question that is still open leaves the last answer in force.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { Client } from "./client.ts";
import { endsWithin } from "./connection.ts";
import { indexOf } from "./marker.ts";
import { filterFault, isLockWait, isReplicating, READ_ZONE } from "./state.ts";

const WAIT_MS: Millis = 500;
/** Without an earlier answer, a follower that is merely slow would be dropped. */
const FIRST_WAIT_MS: Millis = 3000;

const ASK_FOLLOWER = `select @@report_host as host; ${READ_ZONE};
show global status like 'rpl_semi_sync_slave_status'; show slave status`;

export interface FollowerReport {
  /** The index up to which the follower has received the log. */
  readonly index: number;
  /** The address at which it reaches the writer. */
  readonly address: string;
  readonly wantsTls: boolean;
  /** See {@link READ_ZONE}. */
  readonly zone: string;
  /** True if it is working off older transactions. */
  readonly isBusy: boolean;
  /** True if it was asked after the last call of {@link Followers.outdate}. */
  readonly isRecent: boolean;
}

interface Probe {
  pending: Promise<void> | null;
  /** null unless the node replicates everything from this writer. */
  answer: Omit<FollowerReport, "isRecent"> & { readonly round: number } | null;
}

export class Followers {
  readonly #client: Client;
  readonly #serverId: number;
  readonly #addressOf: (node: string) => string;
  #probes: ReadonlyMap<string, Probe> = new Map();
  #round = 0;

  constructor(client: Client, serverId: number, addressOf: (node: string) => string) {
    this.#client = client;
    this.#serverId = serverId;
    this.#addressOf = addressOf;
  }

  /** The answers so far may come from an earlier run of a follower, which had other data. */
  outdate(): void {
    this.#round++;
  }

  /** Returns a follower whose last answer has shown another time zone. */
  findInOtherZone(zone: string): string | undefined {
    return [...this.#probes].find(([, { answer }]) => answer?.zone && answer.zone !== zone)?.[0];
  }

  /** Returns the followers that are connected, by node. */
  async look(): Promise<ReadonlyMap<string, FollowerReport>> {
    const connected = await this.#client.rows("show slave hosts");
    const probes = new Map<string, Probe>();
    const waits = connected.map((row) => {
      const node = row.get("Host") ?? "";
      const known = this.#probes.get(node);
      const probe = known ?? { pending: null, answer: null };
      probes.set(node, probe);
      probe.pending ??= this.#ask(node, probe).finally(() => probe.pending = null);
      return endsWithin(probe.pending, known === undefined ? FIRST_WAIT_MS : WAIT_MS);
    });
    await Promise.all(waits);
    this.#probes = probes;
    return new Map(
      [...probes].flatMap(([node, { answer }]) =>
        answer === null
          ? []
          : [[node, { ...answer, isRecent: answer.round === this.#round }] as const]
      ),
    );
  }

  async #ask(node: string, probe: Probe): Promise<void> {
    const round = this.#round;
    const fields = await this.#client.askAt(this.#addressOf(node), ASK_FOLLOWER).catch(() => null);
    const isMine = fields?.get("host") === node && fields.get("Value") === "ON" &&
      isReplicating(fields) && fields.get("Master_Server_Id") === String(this.#serverId) &&
      filterFault(fields) === null;
    probe.answer = !isMine ? null : {
      index: indexOf(fields.get("Gtid_IO_Pos") ?? ""),
      address: fields.get("Master_Host") ?? "",
      wantsTls: fields.get("Master_SSL_Allowed") === "Yes",
      isBusy: Number(fields.get("Seconds_Behind_Master")) > 1 &&
        !isLockWait(fields.get("Slave_SQL_Running_State")),
      zone: fields.get("zone") ?? "",
      round,
    };
  }
}
