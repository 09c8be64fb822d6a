/**
 * Sends Proxmox VE's `fencing` notification, in place of the masked `pve-ha-crm`. It only watches
 * decisions that are committed already, so a takeover never waits for it.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import { EMPTY_STATUS } from "../../ha/files/manager_status.ts";
import { parseStatus, STATUS_FILE } from "../../ha/mod.ts";
import { every } from "../../host/linux/system/periodic.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Fact } from "../../streams.ts";
import { HaState, isHaStateFact } from "../ha_files/ha_state.ts";
import { managerStatus } from "../ha_files/status_views.ts";
import { type FencingMessage, renderFencingMessage } from "./message.ts";
import { sendFencingMessage } from "./sender.ts";
import { type FenceReport, FenceTracker } from "./tracker.ts";

const LOOK_MS: Millis = 4000;
/** The priority `err` of syslog(3). */
const ERROR_PRIORITY = 3;

/** What the notifier needs from the daemon. */
export interface FencingParts {
  readonly runtime: NodeRuntime;
  /** Records an event. */
  readonly say: (text: string, code: string) => void;
}

/** Reports the hosts that this node fences to the notification targets of Proxmox VE. */
export class FencingNotifier {
  readonly #parts: FencingParts;
  readonly #state = new HaState();
  readonly #tracker = new FenceTracker();
  readonly #cancel = every(
    LOOK_MS,
    () => this.#report(this.#tracker.takeOverdue(performance.now())),
  );
  /** Messages leave one at a time, so that they arrive in order. */
  #queue = Promise.resolve();
  #failure: { readonly node: NodeId; readonly text: string } | null = null;
  #isClosed = false;

  constructor(parts: FencingParts) {
    this.#parts = parts;
  }

  /** Says which message could not be sent, until its host is back; null if there is none. */
  get fault(): string | null {
    return this.#failure?.text ?? null;
  }

  onFact(fact: Fact): void {
    if (isHaStateFact(fact)) this.#state.note(fact, Date.now());
    if (fact.fact !== "config.applied") return;

    const change = fact.changes.findLast(({ path }) => path === STATUS_FILE);
    if (change === undefined && !fact.whole) return;
    const status = change?.data ? parseStatus(change.data) : EMPTY_STATUS;
    if (status === null) return;

    // After a restart, this node may apply decisions again that its former daemon has reported.
    const { self, boot } = this.#parts.runtime;
    const isOwn = change?.writer === self && status.nodes.get(self)?.boot === boot;
    this.#report(this.#tracker.onStatus(status, isOwn, performance.now()));
    if (this.#failure !== null && !this.#tracker.isAway(this.#failure.node)) this.#failure = null;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
  }

  #report(reports: readonly FenceReport[]): void {
    // The timer also fires while the node still reads its database, and has no state yet.
    if (reports.length === 0) return;

    const { config } = this.#parts.runtime.node;
    const state = this.#state;
    for (const { node, isFenced, status } of reports) {
      // A host that was removed from the cluster is fenced too, but it has not failed.
      const name = state.members.find(({ id }) => id === node)?.name;
      if (name === undefined) continue;

      const source = { read: (path: string) => config.read(path), wallMs: Date.now(), state };
      const message = renderFencingMessage(name, isFenced, managerStatus(source, status));
      this.#queue = this.#queue.then(() => this.#send(node, message));
    }
  }

  /** There is no second attempt: the targets that work would get the message again. */
  async #send(node: NodeId, message: FencingMessage): Promise<void> {
    const why = await sendFencingMessage(message);
    if (why === null || this.#isClosed) return;

    const { runtime, say } = this.#parts;
    const { hostname } = message.fields;
    const text = `Proxmox VE's notification about the fencing of ${hostname} was not sent: ${why}`;
    if (this.#tracker.isAway(node)) this.#failure = { node, text };
    say(text, "notify.not-sent");
    const entry = {
      pri: ERROR_PRIORITY,
      tag: "pentad",
      pid: Deno.pid,
      user: "root@pam",
      msg: text,
    };
    runtime.request({ request: "config.log", messages: [entry] });
  }
}
