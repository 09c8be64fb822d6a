/**
 * Receives a snapshot from another node: a script runs on each side, connected by ssh(1). No data
 * passes through the daemon, so heartbeats never wait for a transfer.
 *
 * @module
 */
import { shellWord } from "../../../base/text/shell_word.ts";
import { textOf } from "../../../host/linux/system/command.ts";
import { causeOf, ENVIRONMENT, type ShellPrefix, type TransferScripts } from "./volume.ts";

const SAID_BYTES_MAX = 16 * 1024;
/**
 * Keepalive interval of ssh. The connection counts as lost after three intervals without a reply.
 */
const ALIVE_SECONDS = 5;
const CONNECT_SECONDS = 10;

/**
 * Returns the command that runs a script as root on another node. The nodes have trusted each other's
 * keys since `pentad join`.
 */
export function sshTo(host: string): ShellPrefix {
  const options = [
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    `ConnectTimeout=${CONNECT_SECONDS}`,
    `ServerAliveInterval=${ALIVE_SECONDS}`,
    "Compression=yes",
    "ForwardAgent=no",
    "ForwardX11=no",
    "LogLevel=ERROR",
  ];
  return ["ssh", ...options.flatMap((option) => ["-o", option]), "-l", "root", "--", host];
}

export interface TransferRequest {
  readonly scripts: TransferScripts;
  readonly here: ShellPrefix;
  readonly there: ShellPrefix;
  readonly signal: AbortSignal;
}

/**
 * Receives a snapshot, without marking it as complete, and returns the source's time when it began
 * to send. Throws an Error with the reason if the transfer is incomplete.
 *
 * A stream that was cut off lacks its end marker, which the receiver detects, and the sender's exit
 * status shows whether it has sent everything.
 */
export async function receive(request: TransferRequest): Promise<number> {
  const { scripts, here, there, signal } = request;
  const send = `${ENVIRONMENT}; date +%s%3N; ${scripts.send}`;
  const sender = [...there, `exec sh -c ${shellWord(send)}`].map(shellWord);
  // The script uses no temporary files, because the disk may be full. Unlike the daemon, it runs at
  // low priority, and the kernel may kill it if memory runs out.
  const script = `${ENVIRONMENT}
    { echo 500 > /proc/self/oom_score_adj; renice -n 10 $$; } > /dev/null 2>&1
    exec 3>&1
    { ${sender.join(" ")}; echo "sent $?" >&3; } |
      { read -r now; echo "time $now" >&3; ${scripts.receive}; }`;
  // The processes of the pipeline share one process group, so that they can be killed together.
  const child = new Deno.Command("setsid", {
    args: [...here, script],
    ...{ stdin: "null", stdout: "piped", stderr: "piped" },
  }).spawn();
  const end = () => endGroup(child.pid);
  signal.addEventListener("abort", end, { once: true });
  const [out, err, { code }] = await Promise.all([
    textOf(child.stdout, SAID_BYTES_MAX),
    textOf(child.stderr, SAID_BYTES_MAX),
    child.status,
  ]);
  signal.removeEventListener("abort", end);
  const sourceNow = Number(/^time (\d{1,15})$/m.exec(out)?.[1] ?? 0);
  if (code === 0 && /^sent 0$/m.test(out) && sourceNow > 0) return sourceNow;
  const cause = causeOf(err) || "the transfer was cut off";
  const isRefused = /Permission denied \(|Host key verification failed/.test(err);
  const help = "root cannot log in there over ssh; on a node that joined with a ticket, run: " +
    "pentad join trust --members";
  throw new Error(isRefused ? `${help}; ${cause}` : cause);
}

function endGroup(pid: number): void {
  try {
    Deno.kill(-pid, "SIGTERM");
  } catch (error) {
    // NotFound means that all processes of the transfer have already exited.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
