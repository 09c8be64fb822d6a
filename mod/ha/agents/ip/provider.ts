/** The step that tells a provider where an address is: a command, or an OCF agent. @module */
import type { ResourceId } from "../../../base/id.ts";
import { oneLine } from "../../../base/text/one_line.ts";
import { splitWords } from "../../../base/text/words.ts";
import type { Millis } from "../../../base/time.ts";
import type { ProcessPort } from "../../../host/ports.ts";
import type { Provider } from "../action.ts";
import { readOcf } from "../ocf/kind.ts";
import { agentPath, ocfEnvironment } from "../ocf/ocf.ts";

/** OCF_NOT_RUNNING. */
const ELSEWHERE = 7;
const QUOTED_MAX = 140;
const CHECK_MS: Millis = 30_000;

export interface ProviderTarget {
  readonly id: ResourceId;
  readonly node: string;
  readonly address: string;
  readonly provider: Provider;
}

/** There is no `stop`: the next host takes the address, and a failed stop would fence this one. */
interface ProviderCall {
  readonly verb: "start" | "monitor" | "check";
  readonly timeoutMs: Millis;
}

interface ProviderAnswer {
  /** Null if the step has exited with 0. */
  readonly failure: string | null;
  readonly isElsewhere: boolean;
}

/** Parses the property `provider`, or returns an error message. */
export function readProvider(text: string): Provider | string {
  const [, agent, params = ""] = /^(ocf:\S*)(.*)$/s.exec(text) ?? [];
  if (agent !== undefined) return readOcf(new Map([["agent", agent], ["params", params]]));
  const command = splitWords(text);
  if (command === null) return "a quote in provider is not closed";
  return command[0] ? { kind: "command", command } : "provider names no command";
}

export function callProvider(
  processes: ProcessPort,
  { id, node, address, provider, verb, timeoutMs }: ProviderTarget & ProviderCall,
  done: (answer: ProviderAnswer) => void,
): void {
  const { places } = processes;
  const program = provider.kind === "ocf" ? [agentPath(provider, places)] : provider.command;
  // An interval of 0 makes a monitor a probe, in which even a thrifty agent asks its API.
  const call = { id, node, operation: verb, timeoutMs, intervalMs: 0 };
  const environment = provider.kind === "ocf"
    ? ocfEnvironment({ ...call, action: provider }, places)
    : { PATH: places.path, PENTAD_NODE_NAME: node, PENTAD_ADDRESS: address };
  processes.operate({
    id,
    command: [...program, verb],
    // The providers' clients look for their credentials there, and systemd sets no HOME.
    environment: { ...environment, HOME: "/root" },
    timeoutMs,
    // In this role it begins only under the lease, and is killed when that ends.
    role: verb === "start" ? "start" : "look",
    output: "all",
  }, ({ status, failure, output }) => {
    const line = output.trim().split("\n").at(-1) || `${verb} exited with ${status}`;
    const why = oneLine(failure?.why ?? line, QUOTED_MAX);
    done({ failure: status === 0 ? null : why, isElsewhere: status === ELSEWHERE });
  });
}

/** Finds out, without moving the address, why this host could not move it; null if it could. */
export function checkProvider(
  processes: ProcessPort,
  target: ProviderTarget,
  done: (failure: string | null) => void,
): void {
  const verb = target.provider.kind === "ocf" ? "monitor" : "check";
  callProvider(processes, { ...target, verb, timeoutMs: CHECK_MS }, ({ failure, isElsewhere }) => {
    done(verb === "monitor" && isElsewhere ? null : failure);
  });
}
