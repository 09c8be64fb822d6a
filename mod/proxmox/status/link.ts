/** The main thread's part of the status store: it passes bytes on, and decodes none. @module */
import type { NodeId } from "../../base/id.ts";
import type { Millis } from "../../base/time.ts";
import type { LogEntry } from "../../config/mod.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Fact } from "../../streams.ts";
import type { FromStatus, ToStatus } from "./messages.ts";
import type { ActiveStorages } from "./storage_activity.ts";
import { isStatusFrame } from "./wire.ts";

/** No fact announces a new entry in the cluster log, or every change of the right to write. */
const REFRESH_MS: Millis = 1000;

export interface LinkParts {
  /** Must be ready. */
  readonly runtime: Pick<NodeRuntime, "node" | "request" | "tell">;
  readonly post: (message: ToStatus) => void;
  readonly say: (text: string) => void;
  readonly onStorages: (storages: ActiveStorages) => void;
  readonly onUnmanaged: (guests: readonly string[]) => void;
}

export class StatusLink {
  readonly #parts: LinkParts;
  readonly #timer = setInterval(() => this.#refresh(), REFRESH_MS);
  #membersStamp = "";
  #entries: readonly LogEntry[] | null = null;

  constructor(parts: LinkParts) {
    this.#parts = parts;
    this.#refresh();
  }

  onFact({ fact }: Fact): void {
    if (fact === "heartbeat.view" || fact === "config.spec") this.#postMembers();
  }

  /** Called with each frame of the HA stream. */
  onFrame(from: NodeId, bytes: Uint8Array): void {
    // A view would be cloned with the whole buffer behind it.
    if (isStatusFrame(bytes)) this.#parts.post({ kind: "frame", from, bytes: bytes.slice() });
  }

  onMessage(message: FromStatus): void {
    const { runtime, say } = this.#parts;
    switch (message.kind) {
      case "frame":
        return runtime.tell(message.to, message.bytes);
      case "log":
        runtime.request({ request: "config.log", messages: message.messages });
        return this.#refresh();
      case "summary":
        runtime.request({ request: "config.show-status", status: message.status });
        return this.#postMembers();
      case "storages":
        return this.#parts.onStorages(message.storages);
      case "unmanaged":
        return this.#parts.onUnmanaged(message.guests);
      case "say":
        return say(message.text);
    }
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #refresh(): void {
    this.#postMembers();
    const entries = this.#parts.runtime.node.config.virtualFiles.logEntries();
    if (entries !== this.#entries) this.#parts.post({ kind: "log", entries });
    this.#entries = entries;
  }

  #postMembers(): void {
    const members = this.#parts.runtime.node.config.virtualFiles.members();
    const stamp = JSON.stringify(members);
    if (stamp !== this.#membersStamp) this.#parts.post({ kind: "members", members });
    this.#membersStamp = stamp;
  }
}
