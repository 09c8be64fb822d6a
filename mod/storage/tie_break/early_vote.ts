/**
 * Lets a node commit before the tie-break. Writes to replicated data wait for a commit when the other
 * copy is lost, and the tie-break begins only when the other node is DOWN. Until then, the node asks the
 * witness for its vote in Raft alone. It ejects nobody, and gains neither a lease nor a proof of silence.
 *
 * `DESIGN.md` ("The early vote") has the argument.
 *
 * @module
 */
import { reason } from "../../base/reason.ts";
import { after, EPOCH, type Instant, latest, NEVER } from "../../base/time.ts";
import { suspicionMs } from "../../base/timing.ts";
import type { MemberHealth, WitnessRegister } from "../../streams.ts";
import type { StorageContext } from "../context.ts";
import type { Procedure } from "../procedure.ts";
import { newest, readSeat, type Seat } from "./register.ts";

export class EarlyVote {
  readonly #context: StorageContext;
  /** The records whose change holds up writes. */
  readonly #awaited = new Set<string>();
  /** The other voter, as last reported. */
  #peer: MemberHealth | null = null;
  #isOpen = false;
  #isReading = false;
  #notBefore: Instant = EPOCH;

  constructor(context: StorageContext) {
    this.#context = context;
  }

  /** True while the config core may ask the witness to elect this node. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** True if the other voter is online, and its heartbeats arrive. */
  get isPeerBack(): boolean {
    return this.#peer?.state === "online" && this.#context.now() < this.#suspectAt;
  }

  onWrites(record: string, areWaiting: boolean): void {
    if (areWaiting) this.#awaited.add(record);
    else this.#awaited.delete(record);
  }

  onPeer(health: MemberHealth | null): void {
    this.#peer = health;
  }

  /** When the vote should be opened, provided that this node would go first in a tie-break. */
  deadline(): Instant {
    if (this.#isOpen || this.#isReading) return NEVER;
    return latest(this.#dueAt, this.#notBefore);
  }

  /** Reads the register, and passes it to `onRegister` and to the config core if that is still wanted. */
  *open(seat: Seat, onRegister: (register: WitnessRegister) => void): Procedure<void> {
    const context = this.#context;
    this.#isReading = true;
    const register = newest([yield* readSeat(seat)])?.register;
    this.#isReading = false;
    this.#notBefore = after(context.now(), context.timing.beatMs);
    const isWanted = this.#dueAt <= context.now() && seat.stands();
    if (!isWanted || this.#peer === null || !register?.set.includes(context.self)) return;

    this.#isOpen = true;
    onRegister(register);
    const node = context.name(this.#peer.node);
    context.say("asking the witness before the tie-break", reason("storage.early-vote", { node }));
    context.tell({ fact: "storage.early-vote", register });
  }

  /** Ends the right to commit alone. */
  close(): void {
    if (this.#isOpen) this.#context.tell({ fact: "storage.early-vote", register: null });
    this.#isOpen = false;
  }

  /** Called when this node has won the tie-break, which includes that right. */
  supersede(): void {
    this.#isOpen = false;
  }

  get #dueAt(): Instant {
    const { standing, timing } = this.#context;
    if (this.#awaited.size === 0 || this.#peer?.state === "down") return NEVER;
    // A node that has just ejected this one would be left with a vote that cannot elect it.
    if (standing.mayBeDown(this.#context.now(), timing)) return NEVER;
    return this.#suspectAt;
  }

  get #suspectAt(): Instant {
    if (this.#peer === null) return NEVER;
    return after(this.#peer.lastHeard, suspicionMs(this.#context.timing));
  }
}
