/**
 * A child that keeps a file open without using it. The file's descriptor waits, unread, in a socket
 * that both processes have (unix(7), SCM_RIGHTS). So the child can start before the file is opened,
 * and the parent can take the descriptor back without waiting for the child.
 *
 * @module
 */
import { HERE } from "./abi.ts";
import { addressOf, cString, openLibc } from "./libc.ts";
import { CMSGHDR, MSGHDR } from "./message.ts";

/** More than the opaque structures of posix_spawn(3) take in any C library. */
const OPAQUE_BYTES = 512;

const SYMBOLS = {
  // int socketpair(int domain, int type, int protocol, int sv[2]);
  socketpair: { parameters: ["i32", "i32", "i32", "buffer"], result: "i32" },
  // ssize_t sendmsg(int sockfd, const struct msghdr *msg, int flags);
  sendmsg: { parameters: ["i32", "buffer", "i32"], result: "isize" },
  // ssize_t recv(int sockfd, void *buf, size_t len, int flags);
  recv: { parameters: ["i32", "buffer", "usize", "i32"], result: "isize" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // int posix_spawn(pid_t *pid, const char *path, const posix_spawn_file_actions_t *actions,
  //                 const posix_spawnattr_t *attr, char *const argv[], char *const envp[]);
  posix_spawn: {
    parameters: ["buffer", "buffer", "buffer", "buffer", "buffer", "buffer"],
    result: "i32",
  },
  posix_spawn_file_actions_init: { parameters: ["buffer"], result: "i32" },
  posix_spawn_file_actions_adddup2: { parameters: ["buffer", "i32", "i32"], result: "i32" },
  posix_spawn_file_actions_destroy: { parameters: ["buffer"], result: "i32" },
  posix_spawnattr_init: { parameters: ["buffer"], result: "i32" },
  posix_spawnattr_setflags: { parameters: ["buffer", "i16"], result: "i32" },
  // int kill(pid_t pid, int sig);
  kill: { parameters: ["i32", "i32"], result: "i32" },
  // pid_t waitpid(pid_t pid, int *wstatus, int options);
  waitpid: { parameters: ["i32", "pointer", "i32"], result: "i32" },
  waitInBackground: {
    name: "waitpid",
    parameters: ["i32", "pointer", "i32"],
    result: "i32",
    nonblocking: true,
  },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

let loaded: Library | null = null;

function library(): Library {
  return loaded ??= openLibc(SYMBOLS);
}

/** A program with its arguments, and its whole environment as `NAME=value`. */
export interface Program {
  readonly command: readonly [string, ...string[]];
  readonly environment: readonly string[];
}

/** The caller must end it. */
export class HoldingProcess {
  readonly pid: number;
  readonly #sender: number;
  readonly #receiver: number;
  #isReaped = false;

  private constructor(pid: number, sender: number, receiver: number) {
    this.pid = pid;
    this.#sender = sender;
    this.#receiver = receiver;
  }

  /**
   * Starts a program in a session of its own; null if that fails. Its standard input never has data
   * and never ends, and it must keep its standard output open. This may wait for a disk.
   */
  static start(program: Program): HoldingProcess | null {
    const libc = library();
    const pair = new Int32Array(2);
    if (libc.socketpair(HERE.AF_UNIX, HERE.SOCK_DGRAM | HERE.SOCK_CLOEXEC, 0, pair) !== 0) {
      return null;
    }
    const [sender = -1, receiver = -1] = pair;
    const pid = spawn(program, [sender, receiver, receiver]);
    if (pid !== null) return new HoldingProcess(pid, sender, receiver);
    for (const end of pair) libc.close(end);
    return null;
  }

  isAlive(): boolean {
    this.#isReaped ||= library().waitpid(this.pid, null, HERE.WNOHANG) !== 0;
    return !this.#isReaped;
  }

  /** Keeps the file of this descriptor open. Call it only once; returns false on failure. */
  hold(descriptor: number): boolean {
    const control = new Uint8Array(new ArrayBuffer(CMSGHDR.sizeBytes + 8));
    control.set(CMSGHDR.encode({
      cmsg_len: BigInt(CMSGHDR.sizeBytes + Int32Array.BYTES_PER_ELEMENT),
      cmsg_level: HERE.SOL_SOCKET,
      cmsg_type: HERE.SCM_RIGHTS,
    }));
    new DataView(control.buffer).setInt32(CMSGHDR.sizeBytes, descriptor, true);
    const header = MSGHDR.encode({
      msg_control: addressOf(control),
      msg_controllen: BigInt(control.length),
    });
    const sent = Number(library().sendmsg(this.#sender, header, HERE.MSG_DONTWAIT));
    // Using `control` once more keeps the garbage collector from freeing it during the call.
    return sent === 0 && control.length > 0;
  }

  /** Lets go of the file at once, and kills the child without waiting for it. */
  end(): void {
    const libc = library();
    // The kernel closes a descriptor for which the reader has no room.
    libc.recv(this.#receiver, new Uint8Array(1), 1n, HERE.MSG_DONTWAIT);
    libc.close(this.#sender);
    libc.close(this.#receiver);
    if (!this.isAlive()) return;
    libc.kill(this.pid, HERE.SIGKILL);
    void libc.waitInBackground(this.pid, null, 0);
  }
}

/** Returns the child's pid; null on failure. The runtime's own spawn cannot pass on a socket. */
function spawn({ command, environment }: Program, streams: readonly number[]): number | null {
  const libc = library();
  const [actions, attributes] = [new Uint8Array(OPAQUE_BYTES), new Uint8Array(OPAQUE_BYTES)];
  libc.posix_spawn_file_actions_init(actions);
  for (const [to, from] of streams.entries()) {
    libc.posix_spawn_file_actions_adddup2(actions, from, to);
  }
  libc.posix_spawnattr_init(attributes);
  libc.posix_spawnattr_setflags(attributes, HERE.POSIX_SPAWN_SETSID);
  const pid = new Int32Array(1);
  const [path, words, variables] = [cString(command[0]), listOf(command), listOf(environment)];
  const failure = libc.posix_spawn(pid, path, actions, attributes, words, variables);
  libc.posix_spawn_file_actions_destroy(actions);
  return failure === 0 ? pid[0] ?? null : null;
}

/** Encodes a list like `argv`. The strings follow the pointers, so one buffer keeps all alive. */
function listOf(texts: readonly string[]): BigUint64Array<ArrayBuffer> {
  const strings = texts.map(cString);
  let at = BigUint64Array.BYTES_PER_ELEMENT * (strings.length + 1);
  const buffer = new ArrayBuffer(strings.reduce((sum, { length }) => sum + length, at));
  const pointers = new BigUint64Array(buffer, 0, strings.length + 1);
  for (const [index, string] of strings.entries()) {
    new Uint8Array(buffer).set(string, at);
    pointers[index] = addressOf(pointers) + BigInt(at);
    at += string.length;
  }
  return pointers;
}
