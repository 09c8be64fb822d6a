/** Explanations for the codes of restarts, reloads and logs. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const CONTROL: Explanations = {
  "ha.restart-requested": [
    "the resource stops and starts again on the same node, which does not count as a failure",
    "an administrator ran pentad ha restart",
    NORMAL,
  ],
  "ha.reloaded": [
    "the resource was told to read its configuration again, and kept running",
    "an administrator ran pentad ha reload",
    NORMAL,
  ],
  "ha.not-reloaded": [
    "a reload has failed; most services then keep running with their old configuration",
    "an error in the service's configuration",
    "correct it before the next start; pentad ha reload RESOURCE prints the service's error",
  ],
  "ha.cannot-restart": [
    "the resource was not stopped, because it might not have started again",
    "it is not running, it is moving, its node has no quorum, or something that it needs is missing",
  ],
  "ha.restart-failed": [
    "the resource did not come back on its node; instances that were still to restart keep running",
    "an error in the service's configuration, or the failure of its node",
  ],
  "node.update-stopped": [
    "no further host is changed, and installed packages stay; services that have failed on an " +
    "updated host return to the untouched one",
    "a failure of the package manager, a service or a host; a kernel without a needed module; " +
    "a new major version of a database",
  ],
  "ha.no-reload": [
    "nothing was done",
    "an address, a disk, a guest, MariaDB or Redis; a unit or an agent without a reload action; " +
    "a command or a container without the property reload",
  ],
  "ha.reload-failed": [
    "the service has not taken its new configuration, and later instances were not asked",
    "an error in the configuration, or a resource that is not running",
  ],
  "ha.no-logs": ["nothing was read", "an address or a replicated disk, which runs no program"],
  "ha.ambiguous-name": [
    "nothing was changed",
    "several services or resources have this name, such as exec:web and ip:web",
  ],
  "ha.no-shell": [
    "nothing was run",
    "the service does not run, its host admits no login, or a guest has no serial port",
  ],
  "ha.node-silent": [
    "the request may or may not have been carried out",
    "the node is down, its daemon is restarting, or the network between the two nodes is cut",
  ],
  "ha.node-too-old": [
    "nothing was done, on any node",
    "an upgrade that has not reached every node yet",
  ],
};
