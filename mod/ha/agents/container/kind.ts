/** The kind `container`: a container or a compose project, on podman or docker. @module */
import { COMMAND, INSTANCES, MONITOR, RELOAD } from "../property.ts";
import type { ResourceKind } from "../resource_kind.ts";
import { type ContainerAction, ENGINES, isStored, readContainer } from "./container.ts";
import { CONTAINER_TIMEOUTS, ContainerDriver } from "./container_driver.ts";
import { filterOf } from "./engine.ts";
import { inspectContainer } from "./readiness.ts";

export const containerKind: ResourceKind<ContainerAction> = {
  name: "container",
  position: 7,
  properties: {
    image: {
      type: "text",
      isNeverEmpty: true,
      description: "container: its image; if no digest is given, pentad looks up the current one",
      option: {
        flags: "--image <name>",
        help: "container: its image, such as docker.io/library/nginx:1.27",
      },
      appliesAtStart: true,
    },
    compose: {
      type: "text",
      description: "container: path of a compose file, instead of an image",
      option: {
        flags: "--compose <file>",
        help: "container: a compose file, identical on every node, to use instead of an image",
      },
      appliesAtStart: true,
    },
    volumes: {
      type: "words",
      description: "container: space-separated mounts of the form " +
        "/PATH/ON/THE/HOST:/PATH/IN/THE/CONTAINER",
      option: {
        flags: "--volume <host:container...>",
        help: "container: host directories to mount, as for docker run",
      },
      appliesAtStart: true,
    },
    publish: {
      type: "words",
      description: "container: space-separated port mappings of the form " +
        "[ADDRESS:]HOST_PORT:CONTAINER_PORT",
      option: {
        flags: "--publish <host:container...>",
        help: "container: host ports to publish, as for docker run",
      },
      appliesAtStart: true,
    },
    env: {
      type: "words",
      description: "container: environment variables as NAME=VALUE pairs, quoted as in a shell",
      option: { flags: "--env <name=value...>", help: "container: environment variables" },
      appliesAtStart: true,
    },
    options: {
      type: "text",
      description: "container: additional options for docker run, quoted as in a shell",
      option: {
        flags: "--options <text>",
        help: "container: additional options for docker run, such as '--memory 1g'",
      },
      appliesAtStart: true,
    },
    store: {
      type: "text",
      description: "container: the directory in which pentad protect keeps a compose project's " +
        "definition, images and volumes",
      appliesAtStart: true,
    },
    engine: {
      type: "choice",
      choices: ENGINES,
      description: "container with a store: the engine that runs it",
      appliesAtStart: true,
    },
    images: {
      type: "words",
      description: "container with a store: images, with digests, that all nodes pull in advance",
    },
    host_files: {
      type: "words",
      description: "container with a store: paths that must exist on each node, such as sockets",
    },
    command: COMMAND,
    monitor: MONITOR,
    reload: RELOAD,
    instances: INSTANCES,
  },
  timeouts: CONTAINER_TIMEOUTS,
  feature: "containers",
  read: readContainer,
  startSettings: ({ runs }) =>
    "compose" in runs ? [runs.compose] : [runs.image, runs.options, runs.command],
  identity: ({ runs }) => [isStored(runs) ? runs.store : runs],
  inspect: inspectContainer,
  logSource: (action) => ({
    from: "containers",
    filter: filterOf(action),
    isProject: "compose" in action.runs,
  }),
  freezeTarget: (action) => ({ by: "containers", filter: filterOf(action) }),
  driver: (ports) => new ContainerDriver(ports.process),
  hasSlowChecks: true,
  isProbed: true,
  needsStandby: true,
};
