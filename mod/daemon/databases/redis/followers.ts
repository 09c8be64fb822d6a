/** The writer's view of its followers in Redis. One that hangs does not hold the writer up. @module */
import type { Millis } from "../../../base/time.ts";
import type { Follower } from "../../../storage/mod.ts";
import { type Credentials, Session } from "./session.ts";
import { carrySettings, type SettingsView } from "./settings.ts";
import {
  type Fields,
  isDurable,
  isLinked,
  offsetIn,
  readState,
  replicasIn,
  type State,
} from "./state.ts";
import { within } from "../../../host/waiting.ts";

/** How long a follower may be silent before the writer refuses writes. */
export const LAG_SECONDS = 3;
/** How long a look waits for a follower that it has seen before. */
const ANSWER_MS: Millis = 300;

interface Peer {
  readonly port: string;
  readonly session: Session;
  /** Its last answer; null if the last question has failed. */
  state: State | null;
  question: Promise<void> | null;
  /** The writer's settings and accounts that it could not be given. */
  lacking: readonly string[];
}

export class Followers {
  readonly #credentials: Credentials;
  readonly #nodeAt: (address: string) => string | null;
  readonly #peers = new Map<string, Peer>();

  constructor(credentials: Credentials, nodeAt: (address: string) => string | null) {
    this.#credentials = credentials;
    this.#nodeAt = nodeAt;
  }

  /** The names of the writer's settings and accounts that some follower could not be given. */
  get lacking(): readonly string[] {
    return [...new Set([...this.#peers.values()].flatMap(({ lacking }) => lacking))];
  }

  /** Leaves out foreign replicas, and backups with `redis-cli --rdb`, which announce no port. */
  listReplicas(info: Fields) {
    return replicasIn(info).flatMap((replica) => {
      const node = this.#nodeAt(replica.ip);
      return node === null || replica.state !== "online" || replica.port === "0"
        ? []
        : [{ ...replica, node }];
    });
  }

  /**
   * Asks each follower for its run ID, because it may have restarted since the writer listed it, and
   * gives it the writer's settings. Returns the nodes that have answered in time.
   */
  async poll(info: Fields, view: SettingsView | null): Promise<ReadonlySet<string>> {
    const answered = new Set<string>();
    await Promise.all(
      this.listReplicas(info).map(async ({ node, ip, port, lag }) => {
        const peer = this.#findPeer(ip, port);
        if (peer.question !== null && (peer.state !== null || lag >= LAG_SECONDS)) return;
        peer.question ??= this.#ask(peer, view).finally(() => peer.question = null)
          .then(() => void answered.add(node));
        const isNew = peer.state === null && lag < LAG_SECONDS;
        await within(isNew ? LAG_SECONDS * 1000 : ANSWER_MS, peer.question);
      }),
    );
    return new Set(answered);
  }

  /** Waits until these nodes have the writer's settings. */
  async carry(info: Fields, nodes: readonly string[], view: SettingsView): Promise<void> {
    for (const { node, ip, port } of this.listReplicas(info)) {
      if (!nodes.includes(node)) continue;
      const peer = this.#findPeer(ip, port);
      await peer.question;
      await this.#ask(peer, view);
    }
  }

  /**
   * Returns the followers of a writer whose state was read before a {@link poll}, and whose INFO was
   * read again `after` it. A complete follower has reached `offset`.
   */
  describe(
    writer: State,
    { after, answered, offset }: {
      readonly after: Fields;
      readonly answered: ReadonlySet<string>;
      readonly offset: number;
    },
  ): Map<string, Follower> {
    const found = new Map<string, Follower>();
    for (const { node, ip, port, position } of this.listReplicas(writer.info)) {
      const { state } = this.#findPeer(ip, port);
      const lag = this.listReplicas(after).find((each) => each.node === node)?.lag ?? Infinity;
      const isSilent = answered.has(node) ? lag > LAG_SECONDS : lag >= LAG_SECONDS;
      if (state === null || !isLinked(state.info) || isSilent) continue;
      const run = state.info.get("run_id") ?? "";
      // After a full copy, the old files stay on its disk until it has written new ones.
      const isSaved = !isDurable(state.info) || ["in_progress", "scheduled"]
        .every((name) => state.info.get(`aof_rewrite_${name}`) === "0");
      found.set(node, {
        run,
        isDurable: isDurable(state.info),
        isComplete: answered.has(node) && position >= offset && isSaved,
        index: findIndex(writer, state, position),
      });
    }
    return found;
  }

  /** Counts the known followers that say that they receive data. */
  async countLinked(): Promise<number> {
    const peers = [...this.#peers.values()];
    await Promise.all(peers.map((peer) => this.#ask(peer, null)));
    return peers.filter(({ state }) => state !== null && isLinked(state.info)).length;
  }

  close(): void {
    for (const { session } of this.#peers.values()) session.close();
    this.#peers.clear();
  }

  #findPeer(hostname: string, port: string): Peer {
    const known = this.#peers.get(hostname);
    if (known?.port === port) return known;
    known?.session.close();
    const session = new Session({ hostname, port: Number(port) }, this.#credentials);
    const peer = { port, session, state: null, question: null, lacking: [] };
    this.#peers.set(hostname, peer);
    return peer;
  }

  async #ask(peer: Peer, view: SettingsView | null): Promise<void> {
    const state = peer.state = await readState(peer.session).catch(() => null);
    if (view === null || state === null || !isLinked(state.info)) return;
    peer.lacking = await carrySettings(view, peer.session).catch(() => peer.lacking);
  }
}

/**
 * Translates the offset that a follower has reached into an index. That stays below the marker's until
 * the follower has the marker itself, because a restart would show no more than that.
 */
function findIndex({ marker, info }: State, follower: State, acknowledged: number): number {
  const saved = follower.marker?.index ?? 0;
  if (marker === null || marker.stream !== info.get("master_replid")) return saved;
  const isSameStream = follower.info.get("master_replid") === marker.stream;
  const offset = Math.max(acknowledged, isSameStream ? offsetIn(follower.info) : 0);
  const index = Math.max(saved, marker.index + offset - marker.offset);
  return saved >= marker.index ? index : Math.min(index, marker.index - 1);
}
