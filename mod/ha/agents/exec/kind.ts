/** The kind `exec`: a command that pentad supervises. @module */
import { splitWords } from "../../../base/text/words.ts";
import type { ExecAction } from "../action.ts";
import { COMMAND, INSTANCES, MONITOR, RELOAD } from "../property.ts";
import type { ResourceKind, WrittenProperties } from "../resource_kind.ts";
import { commandFault } from "./exec_client.ts";
import { EXEC_TIMEOUTS, ExecDriver } from "./exec_driver.ts";
import { inspectExec } from "./readiness.ts";

export const execKind: ResourceKind<ExecAction> = {
  name: "exec",
  summary: "command",
  position: 1,
  properties: {
    command: COMMAND,
    monitor: MONITOR,
    reload: RELOAD,
    cleanup: {
      type: "text",
      description: "exec: a command that stops whatever another service runs for this resource " +
        "(for example, a container)",
      option: {
        flags: "--cleanup <text>",
        help: "exec: command to stop anything left running in another service, such as a container",
        before: "monitor_interval",
      },
      appliesAtStart: true,
      choosesProgram: true,
      isCommand: true,
    },
    instances: INSTANCES,
  },
  timeouts: EXEC_TIMEOUTS,
  feature: null,
  read: (_name, properties) => readExec(properties),
  refusal: commandFault,
  startSettings: ({ command }) => command,
  identity: ({ command }) => [command],
  inspect: inspectExec,
  logSource: () => ({ from: "output" }),
  provides: () => "unknown",
  driver: (ports) => new ExecDriver(ports.process),
};

function readExec(properties: WrittenProperties): ExecAction | string {
  const command = splitWords(properties.get("command") ?? "");
  if (command === null || command.length === 0) {
    return 'the property "command" is missing or cannot be read';
  }
  const monitor = properties.get("monitor");
  const watch = monitor === undefined ? null : splitWords(monitor);
  if (monitor !== undefined && (watch === null || watch.length === 0)) {
    return 'the property "monitor" cannot be read';
  }
  const end = properties.get("cleanup");
  const cleanup = end === undefined ? undefined : splitWords(end);
  if (cleanup === null || cleanup?.length === 0) return 'the property "cleanup" cannot be read';
  return { kind: "exec", command, monitor: watch, ...(cleanup && { cleanup }) };
}
