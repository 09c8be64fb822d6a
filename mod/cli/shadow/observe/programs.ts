/**
 * The only programs of another cluster manager that pentad starts. All of them are read-only.
 *
 * @module
 */
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Millis } from "../../../base/time.ts";

const COMMANDS = {
  /** Prints the cluster state as XML (requires Pacemaker 2.0.3). */
  state: [
    ...["crm_mon", "--one-shot", "--output-as=xml", "--inactive"],
    ...["--exclude=all", "--include=dc,nodes,resources"],
  ],
  configuration: ["cibadmin", "--query"],
  name: ["crm_node", "--name"],
  maintenance: [
    ...["crm_attribute", "--type", "crm_config", "--name", "maintenance-mode"],
    ...["--query", "--quiet"],
  ],
} as const;

/** The exit status if Pacemaker is not running on this host (`crm_error --list`). */
export const DISCONNECTED = 102;
const LIMIT_MS: Millis = 10_000;

/** The exit code and output of a program. */
export interface Answer {
  readonly code: number;
  readonly text: string;
}

/** Queries Pacemaker on this host. */
export async function askPacemaker(what: keyof typeof COMMANDS): Promise<Answer> {
  const [program, ...args] = COMMANDS[what];
  try {
    const { code, stdout, stderr } = await new Deno.Command(program, {
      ...{ args, stdin: "null", signal: AbortSignal.timeout(LIMIT_MS) },
    }).output();
    const text = new TextDecoder().decode(stdout.length > 0 ? stdout : stderr);
    return { code, text };
  } catch (cause) {
    if (cause instanceof Deno.errors.NotFound) {
      return { code: DISCONNECTED, text: `there is no ${program} on this host` };
    }
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new ProblemError("shadow.no-manager", `${program}: ${why}`, { cause });
  }
}
