/** The log of one resource on one node, as lines that cannot drive a terminal. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { safeText } from "../../base/text/safe_text.ts";
import type { RunningNode } from "../node/running_node.ts";
import type { Place } from "./places.ts";

/** A longer line is split. */
const LINE_CHARACTERS_MAX = 16 * 1024;
// deno-lint-ignore no-control-regex -- many programs colour their logs
const COLOURS = /\x1b\[[\d;]*m/g;

export interface LogRange {
  readonly lines: number;
  readonly follow: boolean;
  /** How old a line may be; null for no limit. */
  readonly ageMs: number | null;
}

export class RemoteLog {
  readonly place: Place;
  /** True once the whole log has been read. */
  isOver = false;
  readonly #node: Pick<RunningNode, "callMember">;
  readonly #reader = crypto.randomUUID();
  /** The beginning of a line whose end has not arrived yet. */
  #rest = "";

  constructor(node: Pick<RunningNode, "callMember">, place: Place) {
    this.#node = node;
    this.place = place;
  }

  async open(range: LogRange): Promise<void> {
    const { id, node } = this.place;
    const call = { kind: "open-log", id, reader: this.#reader, ...range } as const;
    const { outcome, text } = await this.#node.callMember(node, call);
    if (outcome === "unsupported") throw new ProblemError("ha.no-logs", text);
    if (outcome !== "done") throw new ProblemError("api.busy", `${node}: ${text}`);
  }

  /** Waits about a second for more lines; returns null if nothing at all has arrived. */
  async read(): Promise<readonly string[] | null> {
    const { node } = this.place;
    const call = { kind: "read-log", reader: this.#reader } as const;
    const { outcome, text } = await this.#node.callMember(node, call);
    if (outcome !== "pending" && outcome !== "done") {
      throw new ProblemError("ha.node-silent", `"${node}" has closed the log`);
    }
    this.isOver = outcome === "done";
    const lines = (this.#rest + text).split("\n");
    this.#rest = lines.pop() ?? "";
    const isEnded = this.isOver || text === "" || this.#rest.length > LINE_CHARACTERS_MAX;
    if (isEnded && this.#rest !== "") {
      lines.push(this.#rest);
      this.#rest = "";
    }
    return text === "" && lines.length === 0 ? null : lines.map(harmless);
  }

  close(): void {
    if (this.isOver) return;
    this.#node.callMember(this.place.node, { kind: "close-log", reader: this.#reader })
      // The node closes a log that nobody reads.
      .catch(() => {});
  }
}

function harmless(line: string): string {
  return line.replace(COLOURS, "").replace(/\r$/, "").split("\t").map(safeText).join("\t");
}
