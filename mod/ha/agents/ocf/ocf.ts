/**
 * The interface to an OCF agent: its environment, and what its exit status means (resource-agent
 * API 1.1, "Parameter passing" and "Exit status codes").
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type {
  AgentPlaces,
  FailureScope,
  OperationResult,
  ProcessHealth,
} from "../../../host/ports.ts";
import type { ResourceId } from "../../../base/id.ts";
import type { OcfAction } from "../action.ts";

/** Exit status codes of OCF agents. */
const SUCCESS = 0;
const UNIMPLEMENTED = 3;
const NOT_RUNNING = 7;
const DEGRADED = 190;

/**
 * The exit statuses that indicate failure, each with its meaning and its scope: whether the failure
 * affects only this attempt, this node, or every node.
 */
const FAILURES: ReadonlyMap<number, readonly [string, FailureScope]> = new Map([
  [1, ["failed", "once"]],
  [2, ["a parameter is wrong on this node", "node"]],
  [3, ["the agent has no such action", "node"]],
  [4, ["not permitted", "node"]],
  [5, ["not installed on this node", "node"]],
  [6, ["a parameter is wrong", "everywhere"]],
  [7, ["not running", "once"]],
  [8, [
    "the resource is running in the promoted role, which pentad does not support",
    "everywhere",
  ]],
  [9, ["the resource failed in the promoted role, which pentad does not support", "everywhere"]],
  [191, [
    "the resource is running in the promoted role, which pentad does not support",
    "everywhere",
  ]],
]);

/** Prefix of the line on which an agent reports why it failed: OCF_EXIT_REASON_PREFIX. */
const REASON_PREFIX = "ocf-exit-reason:";
const WORDS_MAX = 240;

/** Parameters that make an agent stop its container or virtual machine without waiting. */
const FORCE: readonly string[] = ["force_stop", "force_kill"];

/**
 * Returns the agent parameters for a forced stop, which is used once the lease has expired and
 * there is no time for an orderly one.
 */
export function forcedParameters(
  { parameters }: OcfAction,
  known: readonly { readonly name: string }[],
): Readonly<Record<string, string>> {
  const force = known.filter(({ name }) => FORCE.includes(name)).map(({ name }) => [name, "1"]);
  return { ...Object.fromEntries(force), ...parameters };
}

/** Why an operation failed, and where it may be tried again. */
export interface Failure {
  readonly why: string;
  readonly scope: FailureScope;
}

/** What an agent needs to run one operation. */
export interface OcfCall {
  readonly id: ResourceId;
  readonly action: OcfAction;
  readonly node: string;
  readonly operation: "start" | "stop" | "monitor" | "meta-data" | "validate-all" | "reload";
  readonly timeoutMs: Millis;
  readonly intervalMs?: Millis;
}

/** Path of an agent's executable. */
export function agentPath({ provider, type }: OcfAction, { ocf }: AgentPlaces): string {
  return `${ocf}/resource.d/${provider}/${type}`;
}

/** The environment variables with which an agent runs one operation. */
export function ocfEnvironment(
  call: Omit<OcfCall, "operation"> & { readonly operation: string },
  places: AgentPlaces,
): Record<string, string> {
  const { id, action, node, operation, timeoutMs, intervalMs } = call;
  const environment: Record<string, string> = {
    PATH: places.path,
    LC_ALL: "C",
    OCF_ROOT: places.ocf,
    OCF_RA_VERSION_MAJOR: "1",
    OCF_RA_VERSION_MINOR: "1",
    OCF_RESOURCE_INSTANCE: id.slice(id.indexOf(":") + 1),
    OCF_RESOURCE_TYPE: action.type,
    OCF_RESOURCE_PROVIDER: action.provider,
    OCF_EXIT_REASON_PREFIX: REASON_PREFIX,
    OCF_OUTPUT_FORMAT: "text",
    HA_cluster_type: "corosync",
    PENTAD_NODE_NAME: node,
    OCF_RESKEY_crm_feature_set: "3.19.0",
    OCF_RESKEY_CRM_meta_timeout: String(timeoutMs),
    OCF_RESKEY_CRM_meta_name: operation,
    OCF_RESKEY_CRM_meta_on_node: node,
  };
  if (intervalMs !== undefined) environment.OCF_RESKEY_CRM_meta_interval = String(intervalMs);
  if (operation === "monitor" && action.checkLevel > 0) {
    environment.OCF_CHECK_LEVEL = String(action.checkLevel);
  }
  for (const [name, value] of Object.entries(action.parameters)) {
    environment[`OCF_RESKEY_${name}`] = value;
  }
  return environment;
}

/** Returns why an operation other than a monitor failed; null if it succeeded. */
export function failureOf(
  operation: "start" | "stop" | "promote" | "validate-all",
  result: OperationResult,
): Failure | null {
  const { status, failure } = result;
  if (status === SUCCESS || (operation === "start" && status === DEGRADED)) return null;
  if (operation === "stop" && status === NOT_RUNNING) return null;
  if (failure?.absent) {
    return { why: `the agent is not installed: ${failure.why}`, scope: "node" };
  }
  if (status === null) {
    return { why: withWords(failure?.why ?? "it exited", result), scope: "once" };
  }
  const [meaning, scope] = FAILURES.get(status) ?? ["not an OCF exit status", "once" as const];
  return { why: withWords(`${operation} exited with ${status} (${meaning})`, result), scope };
}

/** Returns the health of a resource from the result of its monitor operation. */
export function healthOf(result: OperationResult): ProcessHealth {
  const { status } = result;
  if (status === SUCCESS || status === DEGRADED) return { state: "running" };
  if (status === NOT_RUNNING) return { state: "stopped" };
  const failed = failureOf("start", result);
  if (failed === null) return { state: "running" };
  const why = failed.why.replace(/^start exited/, "monitor exited");
  return { state: "failed", why, scope: failed.scope };
}

/**
 * Returns why an agent rejects parameters, from the result of its `validate-all`; null if it
 * accepts them. A few agents have no `validate-all`, so only a start shows whether they accept the
 * parameters.
 */
export function verdictOf(result: OperationResult): Failure | null {
  return result.status === UNIMPLEMENTED ? null : failureOf("validate-all", result);
}

/**
 * True if the agent rejected a stop request without attempting to stop the resource. Only a monitor
 * operation can then show whether the resource is still running.
 */
export function isRefusal({ status, failure }: OperationResult): boolean {
  return failure?.absent === true || (status !== null && status >= 2 && status <= 6);
}

/**
 * True if the result of a monitor operation proves that no part of the resource is running. The
 * result "not installed" proves this only if the agent had refused to start the resource
 * (`refused`): otherwise the resource may have run before the agent was removed.
 */
export function isCertainlyDown({ status, failure }: OperationResult, refused: boolean): boolean {
  return status === NOT_RUNNING || (refused && (status === 5 || failure?.absent === true));
}

/**
 * True if a probe shows that the resource was not started on this node outside pentad: it is not
 * running, or its agent rejects the parameters or is not installed, and so would reject a start as
 * well.
 */
export function isNeverStarted({ status, failure }: OperationResult): boolean {
  return failure?.absent === true || [2, 5, 6, NOT_RUNNING].includes(status ?? 0);
}

/**
 * Appends to `why` the reason that the agent gave for a failure, or else the last line that it
 * printed.
 */
function withWords(why: string, { output }: OperationResult): string {
  const lines = output.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  const reason = lines.findLast((line) => line.startsWith(REASON_PREFIX));
  const words = reason?.slice(REASON_PREFIX.length).trim() ?? lines.at(-1) ?? "";
  // deno-lint-ignore no-control-regex
  const clean = words.replace(/[\u0000-\u001f\u007f]/g, " ").slice(0, WORDS_MAX);
  return clean === "" ? why : `${why}: ${clean}`;
}
