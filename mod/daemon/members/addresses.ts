/**
 * Changes the addresses of members. A daemon takes its own from its settings. Without a quorum, it
 * notes those of the others on its disk, and commits each once it has heard the member there.
 *
 * @module
 */
import type { AddressChange, Addresses, ReaddressRequest } from "../../api/node/membership_node.ts";
import { parseAddress } from "../../base/address.ts";
import { type ClusterSpec, type Member, memberOf } from "../../base/cluster/cluster.ts";
import {
  isSameAddress,
  type PendingAddress,
  pendingOf,
  withPending,
} from "../../base/cluster/pending_address.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { readSmallText, removePath, writeDurably } from "../../host/linux/fs/off_thread.ts";
import { KNOWN_HOSTS, namesOf, withNames } from "../../join/mod.ts";
import type { AddressStatus } from "../../node/view.ts";
import { editFile, inText, type TreeParts } from "./edit_tree_file.ts";

const FILE = STATE_FILES.addresses.path;
/** Enough for all members with all links. */
const BYTES_MAX = 512 * 1024;

/** Reads the pending addresses. A damaged file counts as none, because they can be given again. */
export async function readPending(
  { state }: Pick<Settings, "state">,
  { id }: ClusterSpec,
): Promise<PendingAddress[]> {
  try {
    const stored = JSON.parse(await readSmallText(`${state}/${FILE}`, BYTES_MAX) ?? "{}");
    if (stored.cluster !== id) return [];
    return stored.pending.filter(({ before, after }: PendingAddress) =>
      [before, after].every(({ links, peer }) =>
        links.concat(peer).every((each) => parseAddress(each))
      )
    );
  } catch {
    return [];
  }
}

export interface AddressParts extends TreeParts {
  readonly settings: Pick<Settings, "links" | "peer" | "state">;
  readonly pending: readonly PendingAddress[];
}

export class MemberAddressBook {
  readonly #parts: AddressParts;
  #pending: readonly PendingAddress[];
  #isCommitting = false;

  constructor(parts: AddressParts) {
    this.#parts = parts;
    this.#pending = parts.pending;
    parts.runtime.setPending(parts.pending);
  }

  /** Returns the members whose addresses this node knows to differ from the cluster spec. */
  status(): readonly AddressStatus[] {
    const { runtime: { spec, self }, settings } = this.#parts;
    return spec.members.flatMap((member) => {
      const actual = member.id === self ? settings : pendingOf(member, this.#pending)?.after;
      if (actual === undefined || isSameAddress(actual, member)) return [];
      return [{ node: member.name, known: addressesOf(member), actual: addressesOf(actual) }];
    });
  }

  /**
   * Changes the addresses of a member; of this node if `ask` is null. Refuses while another node is
   * online at its old addresses, because it would be cut off, unless an administrator accepts that.
   */
  async change(ask: ReaddressRequest | null): Promise<AddressChange> {
    const { runtime, member, settings } = this.#parts;
    const known = memberOf(runtime.spec, ask === null ? runtime.self : member.idOf(ask.name));
    if (known === undefined) throw refuse("this node was removed from the cluster");
    const [node, before, after] = [known.id, addressesOf(known), addressesOf(ask ?? settings)];
    const change = { node: known.name, before, after };
    const others = () => this.#pending.filter((each) => each.node !== node);
    if (isSameAddress(before, after)) {
      await this.#store(others());
      return change;
    }
    this.#mustBeSound(known, after, ask);
    if (ask === null || runtime.board.view?.quorate === true) {
      try {
        await member.changeSpec({ change: "readdress", node, ...after });
        return change;
      } catch (error) {
        if (node === runtime.self || !lacksVoters(error)) throw error;
      }
    }

    // This node's own addresses are committed by a member that has been told them.
    if (node !== runtime.self) await this.#store([...others(), { node, before, after }]);
    return { ...change, pending: true };
  }

  #mustBeSound(known: Member, after: Addresses, ask: ReaddressRequest | null): void {
    const { runtime: { spec, self, board }, settings } = this.#parts;
    const used = [spec, withPending(spec, this.#pending)].flatMap(({ members }) => members).find((
      { id, peer, links },
    ) =>
      id !== known.id && (peer === after.peer || links.some((link) => after.links.includes(link)))
    );
    if (used !== undefined) throw refuse(`"${used.name}" already uses one of these addresses`);
    if (known.id === self) {
      if (isSameAddress(after, settings)) return;
      throw refuse("this node's addresses come from its settings file");
    }
    const sought = pendingOf(known, this.#pending)?.after;
    const isThere = sought !== undefined && isSameAddress(sought, after);
    if (ask?.acceptCutOff || isThere || board.members.get(known.id)?.state !== "online") return;
    throw refuse(
      `"${known.name}" is online at its old addresses, and the change would cut it off until it ` +
        "restarts with the new ones; use --accept-risk=cut-off to allow that",
    );
  }

  /** Commits what can be committed. Must be called every few seconds. */
  look(): void {
    if (this.#pending.length === 0 || this.#isCommitting) return;
    if (this.#parts.runtime.board.view?.quorate !== true) return;
    this.#isCommitting = true;
    // Whatever fails is tried again at the next call, and `status` shows what is still pending.
    this.#commitAll().catch(() => {}).finally(() => this.#isCommitting = false);
  }

  async #commitAll(): Promise<void> {
    const { runtime, member } = this.#parts;
    // Just after a start, this node's cluster spec may be an old one.
    await member.barrier();
    for (const each of runtime.spec.members) {
      const pending = pendingOf(each, this.#pending);
      if (pending !== undefined && this.#isHeard(each)) await this.#commit(each, pending.after);
    }
    await this.#store(runtime.spec.members.flatMap((each) => pendingOf(each, this.#pending) ?? []));
  }

  /** A link is up only if the member receives what this node sends, which goes to the new address. */
  #isHeard({ id }: Member): boolean {
    const peer = this.#parts.runtime.node.heartbeat.view().peers.find(({ node }) => node === id);
    return peer?.links.some(({ up }) => up) === true;
  }

  async #commit({ id, name }: Member, { links, peer }: Addresses): Promise<void> {
    await editFile(this.#parts, {
      path: KNOWN_HOSTS,
      edit: inText((text) => withNames(text, name, namesOf(name, [...links, peer]))),
      reason: `${name} has new addresses`,
    });
    await this.#parts.member.changeSpec({ change: "readdress", node: id, links, peer });
  }

  async #store(pending: readonly PendingAddress[]): Promise<void> {
    const { runtime, settings } = this.#parts;
    if (JSON.stringify(pending) === JSON.stringify(this.#pending)) return;
    this.#pending = pending;
    runtime.setPending(pending);
    const path = `${settings.state}/${FILE}`;
    const text = `${JSON.stringify({ cluster: runtime.spec.id, pending })}\n`;
    await (pending.length === 0 ? removePath(path) : writeDurably(path, text)).catch((error) => {
      throw new ProblemError("node.database-failed", `"${path}": ${messageOf(error)}`);
    });
  }
}

/** A quorum may rest on the witness, or on a member that has just left, but the change needs voters. */
function lacksVoters(error: unknown): boolean {
  return error instanceof ProblemError &&
    ["config.unsafe-membership", "config.no-quorum"].includes(error.problem.code);
}

function addressesOf({ links, peer }: Addresses): Addresses {
  return { links, peer };
}

function refuse(why: string): ProblemError {
  return new ProblemError("config.readdress-refused", why);
}
