/**
 * A minimal simulated kernel on the other side of a FUSE mount: encodes calls as requests and
 * decodes their replies. It caches nothing, so every call is a request; it records cache
 * invalidations for tests.
 *
 * @module
 */
import { assert } from "../../../../mod/base/assert.ts";
import type {
  Caller,
  Errno,
  FuseCall,
  FuseNotice,
} from "../../../../mod/config/fuse/protocol/requests.ts";
import { INIT, MAJOR, MINOR } from "../../../../mod/config/fuse/protocol/constants.ts";
import { type Answer, decodeNotice, decodeReply, uniqueOf } from "./answer.ts";
import { encodeRequest } from "./request.ts";

/**
 * The errors that a program can get. Two of them come from the kernel itself: ENOTCONN if no daemon
 * serves the mount any more, and ELOOP if a path has too many symbolic links.
 */
export type CallErrno = Errno | "ENOTCONN" | "ELOOP";

/** The result of a FUSE call: the decoded reply, or an error. */
export type Result = Exclude<Answer, { reply: "error" }> | {
  readonly reply: "error";
  readonly errno: CallErrno;
};

/** FUSE calls that the daemon does not answer. */
type Silent = Extract<FuseCall, { call: "forget" | "interrupt" }>;

interface Pending {
  readonly call: FuseCall;
  readonly done: (result: Result) => void;
}

/**
 * Requests have even IDs. An INTERRUPT has the ID of the interrupted request, plus 1
 * (FUSE_INT_REQ_BIT).
 */
const UNIQUE_STEP = 2;
const EVERY_FLAG = Object.values(INIT).reduce((all, flag) => all | flag, 0n);

/** The kernel's side of one mount. */
export class SimKernel {
  /** The cache invalidation notices received from the daemon, oldest first. */
  readonly notices: FuseNotice[] = [];
  /**
   * Called for each notice from the daemon, which tells the kernel that cached data is outdated.
   */
  onNotice: (notice: FuseNotice) => void = nothing;
  readonly #send: (bytes: Uint8Array) => void;
  readonly #pending = new Map<number, Pending>();
  /** Calls that are waiting because the daemon has not answered INIT yet. */
  #early: (() => void)[] = [];
  #state: "new" | "running" | "dead" = "new";
  #unique = 0;
  #maxWrite = 0;

  /** `send` passes a request to the daemon that serves the mount. */
  constructor(send: (bytes: Uint8Array) => void) {
    this.#send = send;
  }

  /** Maximum number of bytes in one WRITE; 0 until INIT has been answered. */
  get maxWrite(): number {
    return this.#maxWrite;
  }

  /** Number of requests that have not been answered yet. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Sends INIT; other calls wait for its answer. */
  start(): void {
    const offer = { major: MAJOR, minor: MINOR, maxReadahead: 131_072, flags: EVERY_FLAG };
    this.#ask({ node: 0, caller: ROOT, call: { call: "init", ...offer } }, (result) => {
      if (result.reply !== "init" || result.major !== MAJOR) return this.abort();
      this.#maxWrite = result.maxWrite;
      this.#state = "running";
      const early = this.#early;
      this.#early = [];
      for (const run of early) run();
    });
  }

  /**
   * Makes one FUSE call on `node`. Returns the call's unique ID, by which it can be interrupted, or
   * 0 if the call was not sent yet because INIT has not been answered.
   */
  call(
    ask: { readonly node: number; readonly caller: Caller; readonly call: FuseCall },
    done: (result: Result) => void,
  ): number {
    if (this.#state === "running") return this.#ask(ask, done);
    if (this.#state === "new") this.#early.push(() => this.#ask(ask, done));
    else done(NOBODY);
    return 0;
  }

  /** Sends a call that has no reply. */
  tell(node: number, call: Silent): void {
    if (this.#state !== "running") return;
    const interrupted = call.call === "interrupt" ? call.target + 1 : null;
    const unique = interrupted ?? (this.#unique += UNIQUE_STEP);
    this.#send(encodeRequest({ unique, node, caller: ROOT, ...call }));
  }

  /**
   * Receives what the daemon writes to the device. Ignores replies to requests that are no longer
   * pending.
   */
  write(bytes: Uint8Array): void {
    const unique = uniqueOf(bytes);
    assert(unique !== null, "Each write to the device is a complete reply or notice");
    if (unique === 0) return this.#note(bytes);
    const pending = this.#pending.get(unique);
    if (pending === undefined) return;
    const answer = decodeReply(pending.call, bytes);
    assert(answer !== null, `Linux would accept the reply to "${pending.call.call}"`);
    this.#pending.delete(unique);
    pending.done(answer);
  }

  /** Leaves the mount without a daemon: every call fails, including those in flight. */
  abort(): void {
    if (this.#state === "dead") return;
    this.#state = "dead";
    const early = this.#early;
    const pending = [...this.#pending.values()];
    this.#early = [];
    this.#pending.clear();
    for (const { done } of pending) done(NOBODY);
    for (const run of early) run();
  }

  #ask(
    { node, caller, call }: { node: number; caller: Caller; call: FuseCall },
    done: (result: Result) => void,
  ): number {
    if (this.#state === "dead") {
      done(NOBODY);
      return 0;
    }
    const unique = this.#unique += UNIQUE_STEP;
    this.#pending.set(unique, { call, done });
    this.#send(encodeRequest({ unique, node, caller, ...call }));
    return unique;
  }

  #note(bytes: Uint8Array): void {
    const notice = decodeNotice(bytes);
    assert(notice !== null, "Linux would accept the notice");
    this.notices.push(notice);
    this.onNotice(notice);
  }
}

const ROOT: Caller = { uid: 0, gid: 0, pid: 0 };
const NOBODY: Result = { reply: "error", errno: "ENOTCONN" };

function nothing(): void {
  // Does nothing, because no listener is set by default.
}
