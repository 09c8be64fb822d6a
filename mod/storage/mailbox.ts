/**
 * The mailbox. Each node writes its letters to others into its own pulse slot, so that no two nodes
 * write to the same block, and all nodes read the letters together with the pulse.
 *
 * There is one kind of letter, the poison pill. The manager leaves it for a daemon that it
 * considers dead. If that daemon is still running (it was suspended, or can read the disk but not
 * write to it), it reads the pill and stops its resources. A pill is addressed to one incarnation,
 * so a restarted daemon ignores it.
 *
 * @module
 */
import type { BootId, NodeId } from "../base/id.ts";
import { type Reason, reason } from "../base/reason.ts";
import { isHeard, type MemberHealth } from "../streams.ts";
import type { StorageContext } from "./context.ts";
import { type Letter, MAIL_MAX, type PulseSlot } from "./layout/layout.ts";

/**
 * Writes and reads poison pills: orders on a shared disk that tell a node to stop all resources.
 */
export class Mailbox {
  readonly #context: StorageContext;
  /** The boot id of each member's last known incarnation. */
  readonly #lives = new Map<NodeId, BootId>();
  /**
   * Poison pills (orders to stop all resources) that this daemon has already obeyed, each
   * identified by its sender, the sender's boot id, and its sequence number.
   */
  readonly #taken = new Set<string>();
  #pills = 0;

  constructor(context: StorageContext) {
    this.#context = context;
  }

  /**
   * Withdraws the poison pills (orders to stop all resources) for a node that is heard from again.
   */
  onMember({ node, state, boot }: MemberHealth): void {
    if (boot !== null) this.#lives.set(node, boot);
    if (isHeard(state)) this.#keep((letter) => letter.to !== node);
  }

  /**
   * Leaves a poison pill (an order to stop all resources) for the last known incarnation of `node`.
   */
  pill(node: NodeId): void {
    const boot = this.#lives.get(node);
    const { mail } = this.#context.content;
    if (boot === undefined) return;
    if (mail.some((letter) => letter.to === node && letter.boot === boot)) return;
    this.#keep((letter) => letter.to !== node);
    if (this.#context.content.mail.length >= MAIL_MAX) {
      // A former member is never heard from again, so a poison pill addressed to it would never be
      // withdrawn and would take up space forever.
      const former = mail.find(({ to }) => !this.#isMember(to));
      this.#keep((letter) => letter !== former);
    }
    const letter: Letter = { to: node, boot, seq: ++this.#pills };
    const content = this.#context.content;
    this.#context.content = { ...content, mail: [...content.mail, letter] };
    const name = this.#context.name(node);
    const because = reason("storage.pill-left", { node: name });
    this.#context.say(`a command for ${name} was written to the disk`, because);
  }

  /**
   * Looks for a poison pill in another node's pulse slot. Returns why this daemon must stop its
   * resources, or null if it need not.
   */
  read(slot: PulseSlot): Reason | null {
    const { self, boot } = this.#context;
    const letter = slot.mail.find((each) => each.to === self && each.boot === boot);
    if (letter === undefined || !this.#isMember(slot.node)) return null;
    const pill = `${slot.node} ${slot.boot} ${letter.seq}`;
    if (this.#taken.has(pill)) return null;
    this.#taken.add(pill);
    const because = reason("storage.pill-read", { node: this.#context.name(slot.node) });
    this.#context.say("a command was read from the disk", because);
    return because;
  }

  #isMember(node: NodeId): boolean {
    return this.#context.spec.members.some(({ id }) => id === node);
  }

  #keep(keeps: (letter: Letter) => boolean): void {
    const { content } = this.#context;
    if (content.mail.every(keeps)) return;
    this.#context.content = { ...content, mail: content.mail.filter(keeps) };
  }
}
