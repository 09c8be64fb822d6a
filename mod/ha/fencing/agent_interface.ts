/**
 * The interface to fence agents: their input format, and the meaning of their exit statuses (see
 * ClusterLabs' FenceAgentAPI.md).
 *
 * @module
 */
import type { FenceCall, OperationResult } from "../../host/ports.ts";
import type { FenceDevice } from "./devices.ts";

/**
 * An action that pentad requests from a fence agent. `reboot` is deliberately omitted: after a
 * reboot, no status query could confirm that the host had really been off.
 */
export type FenceAction = "off" | "on" | "status";

/**
 * The answer of a fence device. `on`, `off`: whether the host has power. `done`: the agent reports
 * that it has switched the power.
 */
export interface DeviceAnswer {
  readonly state: "on" | "off" | "done" | "failed";
  /** Why the agent failed; empty if it succeeded. */
  readonly why: string;
}

const IS_OFF = 2;
const WHY_MAX = 200;
const SECRET = /pass|secret|token|key|community/i;
/**
 * Minimum length of a secret that is masked in messages: a shorter one would match parts of
 * ordinary words.
 */
const SECRET_MIN = 3;

/** Builds the fence agent invocation (program, input and timeout) for an action on a device. */
export function callOf(device: FenceDevice, action: FenceAction): FenceCall {
  const { agent, parameters, timeoutMs } = device;
  const lines = Object.entries({ ...parameters, action }).map(([name, value]) =>
    `${name}=${value}`
  );
  return { agent, input: `${lines.join("\n")}\n`, timeoutMs };
}

/** Interprets the result of a fence agent's run. */
export function answerOf(
  device: FenceDevice,
  action: FenceAction,
  result: OperationResult,
): DeviceAnswer {
  const { status, failure } = result;
  if (status === 0) return { state: action === "status" ? "on" : "done", why: "" };
  if (status === IS_OFF && action === "status") return { state: "off", why: "" };
  if (failure?.absent === true) {
    return { state: "failed", why: `${device.agent} is not installed on this node` };
  }
  const how = failure?.why ?? `${device.agent} exited with ${status}`;
  const words = lastWords(device, result.output);
  return { state: "failed", why: words === "" ? how : `${how}: ${words}` };
}

/** Returns the last line that the fence agent printed, shortened and without secrets. */
function lastWords({ parameters }: FenceDevice, output: string): string {
  const lines = output.split(/[\r\n]+/).map((line) => line.replace(/\p{C}+/gu, " ").trim());
  let words = lines.findLast((line) => line !== "") ?? "";
  const secrets = Object.entries(parameters).filter(([name]) => SECRET.test(name))
    .map(([, value]) => value).filter(({ length }) => length >= SECRET_MIN);
  // Mask the longest secret first, because it may contain a shorter one.
  secrets.sort((a, b) => b.length - a.length);
  for (const secret of secrets) words = words.replaceAll(secret, "•••");
  return words.length > WHY_MAX ? `${words.slice(0, WHY_MAX)}…` : words;
}
