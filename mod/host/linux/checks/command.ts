/**
 * The probe of a `command` check. The command gets a session of its own, whose processes are killed
 * when it ends, takes too long or prints too much.
 *
 * @module
 */
import { concat } from "../../../base/codec/bytes.ts";
import { oneLine } from "../../../base/text/one_line.ts";
import { maskSecrets, secretsOfProgram } from "../../../base/text/secrets.ts";
import type { Millis } from "../../../base/time.ts";
import type { ProbeCall, ProbeOf, ProbeOutcome } from "../../check_port.ts";
import { describeStatus } from "../process/session.ts";
import { AS_ORDINARY } from "../process/cgroup.ts";
import { within } from "../../waiting.ts";

type CommandCall = Omit<ProbeCall, "probe"> & { readonly probe: ProbeOf<"command"> };

const SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const PRINTED_BYTES_MAX = 1024 * 1024;
const KEPT_BYTES = 2048;
const LINE_MAX = 120;
/** How long the output is still read after the end: a process outside the session may hold it open. */
const OUTPUT_MS: Millis = 100;
/** The exit statuses of a command that is not executable, or missing. */
const NOT_RUN: readonly number[] = [126, 127];

/**
 * Takes the time limit, the user, the group and the command. Only the shell opens the program, which
 * may wait for a disk. timeout(1) ends a command whose daemon has died in the meantime.
 */
const LAUNCH = `${AS_ORDINARY}
exec 2>&1
limit=$1 user=$2 group=$3
shift 3
if [ "$user" ]; then
  group=\${group:-$(id -g -- "$user")} || exit 126
  set -- setpriv --reuid "$user" --regid "$group" --init-groups -- "$@"
fi
exec timeout -s KILL "$limit" "$@"`;

export class CommandProbes {
  /** Checks whose last command has been killed but has not ended, as on a disk that hangs. */
  readonly #unended = new Set<string>();
  #turn: Promise<unknown> = Promise.resolve();

  async run(call: CommandCall): Promise<ProbeOutcome> {
    const { check, probe, timeoutMs } = call;
    if (this.#unended.has(check)) return { answer: "no", why: "its last run has not ended" };
    // Starting a process blocks this thread briefly, so heartbeats get a turn between two starts.
    await (this.#turn = this.#turn.then(() => new Promise((resolve) => setTimeout(resolve))));
    const child = launch(call);
    const cut = Promise.withResolvers<string>();
    const late = `it did not finish within ${timeoutMs / 1000} s`;
    const timer = setTimeout(() => cut.resolve(late), timeoutMs);
    const reader = child.stdout.getReader();
    const output = tailOf(reader, () => cut.resolve("it printed more than 1 MiB"));
    const end = await Promise.race([child.status, cut.promise]);
    clearTimeout(timer);
    killSession(child);
    if (typeof end === "string") {
      this.#unended.add(check);
      child.status.then(() => this.#unended.delete(check));
    }
    await within(OUTPUT_MS, Promise.all([output, child.status]));
    await reader.cancel();
    if (typeof end === "string") return { answer: "no", why: end };
    return outcomeOf(end, lastLine(await output, probe.command));
  }
}

function launch({ check, node, probe, timeoutMs }: CommandCall): Deno.ChildProcess {
  const [user = "", group = ""] = probe.user?.split(":") ?? [];
  const limit = String(timeoutMs / 1000 + 1);
  return new Deno.Command("/bin/sh", {
    args: ["-c", LAUNCH, "pentad-check", limit, user, group, ...probe.command],
    clearEnv: true,
    env: { PATH: Deno.env.get("PATH") ?? SYSTEM_PATH, PENTAD_CHECK: check, PENTAD_NODE_NAME: node },
    cwd: "/",
    stdin: "null",
    stdout: "piped",
    stderr: "null",
    detached: true,
  }).spawn();
}

function killSession({ pid }: Deno.ChildProcess): void {
  try {
    Deno.kill(-pid, "SIGKILL");
  } catch {
    // Nothing of it is left.
  }
}

async function tailOf(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  onFlood: () => void,
): Promise<Uint8Array> {
  let tail: Uint8Array = new Uint8Array(0);
  for (let bytes = 0; bytes <= PRINTED_BYTES_MAX;) {
    const { done, value } = await reader.read();
    if (done) return tail;
    bytes += value.length;
    tail = concat(tail, value.subarray(-KEPT_BYTES)).subarray(-KEPT_BYTES);
  }
  onFlood();
  return tail;
}

/** Everybody who may read the status sees this line. */
function lastLine(output: Uint8Array, command: readonly string[]): string {
  const secrets = secretsOfProgram({ command, environment: {} });
  const lines = maskSecrets(new TextDecoder().decode(output), secrets).split(/[\r\n]+/);
  return oneLine(lines.findLast((line) => line.trim() !== "")?.trim() ?? "", LINE_MAX);
}

function outcomeOf(status: Deno.CommandStatus, line: string): ProbeOutcome {
  if (status.success) return { answer: "yes", why: "it exited with 0" };
  if (NOT_RUN.includes(status.code) || line.startsWith("setpriv: ")) {
    const why = line.replace(/^timeout: failed to run command /, "");
    return { answer: "broken", why: `it cannot be run: ${why || describeStatus(status)}` };
  }
  return { answer: "no", why: `it ${describeStatus(status)}${line === "" ? "" : `: ${line}`}` };
}
