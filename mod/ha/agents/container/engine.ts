/**
 * The container engine of a host, podman or docker, as used by resource drivers. Both have the
 * same command line.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { MISSING_PATH } from "../../../base/problem/running_faults.ts";
import type { Millis } from "../../../base/time.ts";
import type { OperationResult, ProcessHealth, ProcessPort, Undo } from "../../../host/ports.ts";
import type { Failure } from "../ocf/ocf.ts";
import { type ContainerAction, isStored, RESTARTS } from "./container.ts";

/**
 * The `$0` of the shell script that calls the container engine. Simulated hosts recognize the
 * script by this name.
 */
export const ENGINE_SCRIPT = "pentad-container";
/** Exit statuses of the shell script that calls the container engine. */
export const STATUS = {
  /** A file or directory that the container uses is missing on this host, or a port is in use. */
  unfit: 4,
  /** Neither docker nor podman is installed. */
  absent: 5,
  /** None of the containers runs, and the engine cannot inspect them. */
  damaged: 6,
} as const;

/** The labels by which the containers of a project with a store describe themselves. */
export const LABELS = {
  /** The restart policy that the compose file asks for: `no`, `on-failure` or `always`. */
  restart: "pentad.restart",
  /** How many containers the project has. */
  count: "pentad.containers",
  /** Set by the compose program for `compose run`. */
  oneOff: "com.docker.compose.oneoff",
} as const;

/** Python programs that print a compose project as JSON, where the compose program cannot. */
const PRINT_PROJECT = {
  fromYaml: "import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin), default=str))",
  /** podman-compose 1.0.3, as in Debian 12, has no command `config`, so its parser is called. */
  parsed: "import json; from podman_compose import podman_compose as it; " +
    "it._parse_args(); it._parse_compose_file(); " +
    "print(json.dumps(dict(services=it.services, volumes=it.vols, networks=it.networks, " +
    "secrets=it.declared_secrets), default=str))",
} as const;

/**
 * Shell functions for the engine in `$engine`. `need` fails unless each line of its argument exists,
 * `compose` runs the engine's compose program, and `project` prints its `config` as JSON.
 * docker-compose 1.29 answers an option that it does not know with its help, and exits with 0.
 */
export const COMPOSE_FUNCTIONS = `
need() {
  printf '%s\\n' "$1" | while read -r path; do
    [ -z "$path" ] || [ -e "$path" ] || { echo "\\"$path\\" ${MISSING_PATH}"; exit ${STATUS.unfit}; }
  done
}
compose() {
  if "$engine" compose version >/dev/null 2>&1; then "$engine" compose "$@"
  elif [ -x "$engine-compose" ]; then "$engine-compose" "$@"
  else "\${engine##*/}-compose" "$@"; fi
}
project() {
  if text=$(compose "$@" config --format json 2>/dev/null); then
    case $text in *'{'*) printf '%s\\n' "$text"; return ;; esac
  fi
  python=$(for each in "$engine-compose" podman-compose; do
    head -c 200 "$(command -v "$each")" 2>/dev/null | sed -n '1s/^#!\\(.*python\\)/\\1/p'
  done | head -n 1)
  if text=$(compose "$@" config 2>/dev/null); then
    printf '%s\\n' "$text" | \${python:-python3} -c '${PRINT_PROJECT.fromYaml}' 2>&1
    return
  fi
  text=$(compose "$@" config 2>&1) || :
  case $text in
  *"invalid choice"*) \${python:-python3} -c '${PRINT_PROJECT.parsed}' "$@" up 2>&1 ;;
  *) printf '%s\\n' "$text"; return 1 ;;
  esac
}`;

/**
 * The part of `container inspect` that {@link readContainers} needs. All of it would exceed the limit
 * on an operation's output at some twenty containers. A brace needs a space before an action.
 */
const BRIEF = '[{"Name":{{json .Name}},"Image":{{json .Image}},"State":{' +
  '"Running":{{json .State.Running}},"ExitCode":{{json .State.ExitCode}}' +
  '{{if .State.Health}},"Health":{"Status":{{json .State.Health.Status}}}{{end}} },' +
  '"HostConfig":{"RestartPolicy":{{json .HostConfig.RestartPolicy}} },"Config":{"Labels":{ ' +
  '{{range $key, $value := .Config.Labels}}{{if eq $key "pentad" ' +
  Object.values(LABELS).map((label) => `"${label}"`).join(" ") +
  '}}{{json $key}}:{{json $value}},{{end}}{{end}}"":""} },"Mounts":[{{range .Mounts}}' +
  '{{if .Name}}{"Type":{{json .Type}},"Name":{{json .Name}},' +
  '"Destination":{{json .Destination}} },{{end}}{{end}}{}]}]';

/**
 * Sets `$engines` to the host's engines. On a host without dockerd, the `docker` command either talks
 * to another host or is an alias for podman, so it is used only if podman is not installed.
 */
export const FIND_ENGINES = `
engines=$(command -v dockerd >/dev/null && command -v docker; command -v podman)
[ -n "$engines" ] || engines=$(command -v docker)`;

/**
 * The shell script that calls the container engine; its first argument selects the operation.
 * Containers are started with the first engine found. All engines are queried for running
 * containers, because a host may have switched engines. If an engine is down, the function `idle`
 * finds out whether its containers may still be running, by looking for the process that supervises
 * each one.
 *
 * A container is tagged as belonging to its resource, so that the keeper can find and kill its
 * processes even if the engine does not respond.
 *
 * `rerun` is `run` for a container that inherits the volumes of the old one. Only the old container
 * records which volumes those are, so it stays until the new one runs.
 *
 * `purge` also removes the containers that have exited, so that a request to start one of them
 * again, which the engine may still be working on, fails.
 */
const SCRIPT = `${FIND_ENGINES}
idle() {
  case $engine in '') name='conmon|containerd-shim' ;; *podman) name=conmon ;; *) name=containerd-shim ;; esac
  [ -z "$(grep -lsE "^($name)" /proc/[0-9]*/comm | sed 's/comm$/stat/' | xargs -r grep -sE '[)] [^XZ]')" ]
}
ids() { "$engine" ps --all --no-trunc --filter "$1" --format '{{.ID}} {{.Status}}'; }
end() {
  for how in "stop -t $2" "rm --force" ""; do
    all=$(ids "$1") || { idle; return; }
    live=$(printf '%s\\n' "$all" | while read -r id status more; do
      case $status in ''|Exited|Dead) ;; *) echo "$id" ;; esac
    done)
    [ -n "$live" ] || return 0
    [ -z "$how" ] || "$engine" $how $live
  done
  return 1
}
${COMPOSE_FUNCTIONS}
purge() {
  for try in 1 2 3; do
    all=$("$engine" ps --all --quiet --filter "$1") || { idle; return; }
    [ -n "$all" ] || return 0
    [ $try = 3 ] || "$engine" rm --force $all
  done
  return 1
}
launch() {
  list=$PENTAD_CONTAINER_ENV; unset PENTAD_CONTAINER_ENV
  printf '%s\\n' "$list" | "$engine" run --env PENTAD_RESOURCE "$@"
}
verb=$1; shift
case $verb in
end|purge)
  engine=
  [ -n "$engines" ] || { idle; exit; }
  left=0
  for engine in $engines; do $verb "$@" || left=1; done
  exit $left ;;
sum) cksum <"$1"; exit ;;
text) need "$1" && cat "$1"; exit ;;
free)
  need "$1" || exit
  for port in $2; do
    ! grep -qsiE "^ *[0-9]+: [0-9a-f]+:$(printf %04X "\${port%/*}") [0-9a-f:]+ (0A|07) " \\
      "/proc/net/\${port#*/}" "/proc/net/\${port#*/}6" ||
      { echo "port $port is already in use here"; exit ${STATUS.unfit}; }
  done
  exit ;;
esac
[ -n "$engines" ] || { echo "neither docker nor podman is installed"; exit ${STATUS.absent}; }
if [ "$verb" = list ]; then
  live= unread=0
  for engine in $engines; do
    all=$(ids "$1") || { idle || exit 1; }
    [ -n "$all" ] || continue
    live=$live$(printf '%s\\n' "$all" | grep -Ev '^[^ ]+ (Created|Exited|Dead)')
    all=$(printf '%s\\n' "$all" | cut -d' ' -f1)
    text=$("$engine" container inspect --format '${BRIEF}' $all) ||
      text=$("$engine" container inspect $all) || unread=$?
    printf '%s\\n' "$text"
  done
  [ $unread = 0 ] || [ -n "$live" ] || exit ${STATUS.damaged}
  exit $unread
fi
for engine in $engines; do break; done
case $verb in
image)
  "$engine" image inspect --format '{{.Id}}' "$1" 2>/dev/null ||
    "$engine" image inspect --format '{{.Id}}' "$2" ;;
run)
  need "$3" || exit
  for old in $("$engine" ps --all --quiet --filter "$1"); do
    if [ -n "$("$engine" ps --all --quiet --filter "id=$old" --filter "label=$2")" ]
    then "$engine" rm "$old" || exit
    else "$engine" rename "$old" "$4-$old" || exit; fi
  done
  shift 4
  launch "$@" ;;
rerun)
  need "$3" || exit
  filter=$1 label=$2 name=$4; shift 4
  old=$("$engine" ps --all --quiet --filter "$filter") || exit
  [ -n "$old" ] || { launch "$@"; exit; }
  own=$("$engine" ps --all --quiet --filter "id=$old" --filter "label=$label") || exit
  "$engine" rename "$old" "$name-$old" || exit
  launch "$@" || {
    status=$?
    { "$engine" rm --force "$name"; "$engine" rename "$old" "$name"; } >/dev/null 2>&1
    exit $status
  }
  [ -z "$own" ] || "$engine" rm "$old" || : ;;
config) need "$2" && project --project-name "$1" --file "$2" ;;
declared) "$engine" image inspect --format '{{json .Config.Volumes}}' "$1" ;;
volumes) "$engine" volume inspect "$@" ;;
clear)
  old=$("$engine" ps --all --quiet --filter "$1") || exit
  [ -z "$old" ] || "$engine" rm $old ;;
compose) compose "$@" ;;
fetch)
  sed -nE "s/^[ -]*image: *[\\"']?([^\\"' ]+).*/\\1/p" "$2" | {
    while read -r image; do "$engine" image inspect "$image" >/dev/null 2>&1 || exit; done
  } || compose --project-name "$1" --file "$2" pull ;;
pull) "$engine" pull --quiet "$1" ;;
names) "$engine" image inspect --format '{{json .RepoDigests}} {{.Id}}' "$1" ;;
esac`;

/** A call to the engine on behalf of a resource. */
export interface EngineCall {
  readonly id: ResourceId;
  readonly words: readonly string[];
  readonly timeoutMs: Millis;
  readonly role: "start" | "look" | "undo";
  /** Which of the engine's output to capture; by default, only standard output. */
  readonly output?: "all" | "stdout";
  /** `NAME=VALUE` lines that `run` gives to the engine on its standard input. */
  readonly variables?: readonly string[];
  /** Replaces the usual script. */
  readonly script?: string;
}

export class Engine {
  readonly #processes: ProcessPort;

  constructor(processes: ProcessPort) {
    this.#processes = processes;
  }

  run(
    { words, output = "stdout", variables = [], script, ...call }: EngineCall,
    done: (seen: OperationResult) => void,
  ) {
    const environment = { ...this.#environment, ...this.#processes.places.worker };
    if (variables.length > 0) environment.PENTAD_CONTAINER_ENV = variables.join("\n");
    const command = commandOf(words, script);
    this.#processes.operate({ ...call, command, environment, output }, done);
  }

  /**
   * Returns the cleanup step that kills a resource's containers, whichever process started them.
   */
  killing(action: ContainerAction, timeoutMs: Millis): Undo {
    const command = commandOf([isStored(action.runs) ? "purge" : "end", filterOf(action), "0"]);
    return { undo: "command", command, environment: this.#environment, timeoutMs };
  }

  get #environment(): Record<string, string> {
    return { PATH: this.#processes.places.path, LC_ALL: "C" };
  }
}

function commandOf(words: readonly string[], script = SCRIPT): readonly string[] {
  return ["/bin/sh", "-c", script, ENGINE_SCRIPT, ...words];
}

/** Returns the docker or podman `--filter` value that selects a resource's containers. */
export function filterOf({ name, runs }: ContainerAction): string {
  // podman-compose and docker compose set the same project label, so one filter works for both.
  return "compose" in runs
    ? `label=com.docker.compose.project=${name}`
    : `name=^${name.replaceAll(".", "[.]")}$`;
}

/** The state of a container, from `container inspect`. */
export interface Container {
  readonly name: string;
  readonly running: boolean;
  readonly exitCode: number;
  /** The result of the image's own health check; empty if it has none. */
  readonly health: string;
  readonly restart: string;
  /** The ID of its image. */
  readonly image: string;
  /** True if pentad created it. */
  readonly isOwn: boolean;
  /** Its labels; at least those of {@link LABELS}. */
  readonly labels: Readonly<Record<string, string>>;
  /** The engine's volumes that it mounts. */
  readonly volumes: readonly { readonly name: string; readonly target: string }[];
}

/**
 * podman syncs its list of containers, but not their files. After a power cut it may list a young
 * container that it can only remove.
 */
export const DAMAGED: Failure = {
  why: "the engine cannot read one of its stopped containers, as after a power cut; " +
    "find it with podman ps --all or docker ps --all, and remove it",
  scope: "node",
};

/** Returns a resource's containers, or why they are not known. */
export function readContainers(
  { status, failure, output }: OperationResult,
): readonly Container[] | Failure {
  // If neither docker nor podman is installed, no container can be running here.
  if (status === STATUS.absent) return [];
  if (status === STATUS.damaged) return DAMAGED;
  if (status !== 0) {
    const why = failure?.why ?? `it exited with ${status}`;
    return { why: `the container engine is not responding: ${why}`, scope: "once" };
  }
  if (output.trim() === "") return [];
  try {
    // Each engine has printed its own JSON array, or one for each container, so merge them.
    const all = output.trim().replaceAll("]\n[", ",");
    return (JSON.parse(all) as Inspected[]).map((each) => ({
      name: (each.Name ?? "").replace(/^\//, ""),
      running: each.State?.Running === true,
      exitCode: each.State?.ExitCode ?? 0,
      health: (each.State?.Health ?? each.State?.Healthcheck)?.Status ?? "",
      restart: each.HostConfig?.RestartPolicy?.Name ?? "",
      image: each.Image ?? "",
      isOwn: each.Config?.Labels?.pentad !== undefined,
      labels: each.Config?.Labels ?? {},
      volumes: (each.Mounts ?? []).filter(({ Type }) => Type === "volume")
        .map(({ Name = "", Destination = "" }) => ({ name: Name, target: Destination })),
    }));
  } catch {
    return { why: "the container engine's output cannot be parsed", scope: "once" };
  }
}

/** The fields that pentad reads from the engine's output; podman before 4.0 uses `Healthcheck`. */
interface Inspected {
  readonly Name?: string;
  readonly State?: {
    readonly Running?: boolean;
    readonly ExitCode?: number;
    readonly Health?: { readonly Status?: string };
    readonly Healthcheck?: { readonly Status?: string };
  };
  readonly Image?: string;
  readonly Config?: { readonly Labels?: Readonly<Record<string, string>> | null };
  readonly Mounts?:
    | readonly { readonly Type?: string; readonly Name?: string; readonly Destination?: string }[]
    | null;
  readonly HostConfig?: { readonly RestartPolicy?: { readonly Name?: string } };
}

/**
 * Derives a resource's health from its containers. A container that finished and exited with 0
 * counts as healthy.
 */
export function healthOf(
  containers: readonly Pick<Container, "name" | "running" | "exitCode" | "health">[],
): ProcessHealth {
  if (!containers.some(({ running }) => running)) return { state: "stopped" };
  for (const { name, running, exitCode, health } of containers) {
    if (!running && exitCode !== 0) {
      return { state: "failed", why: `container "${name}" exited with ${exitCode}` };
    }
    if (running && health === "unhealthy") {
      return { state: "failed", why: `the health check of container "${name}" is failing` };
    }
  }
  return { state: "running" };
}

/**
 * Returns an error message if any of the containers has a restart policy, which would make the
 * engine start it at boot; otherwise null.
 */
export function restartFault(
  containers: readonly Pick<Container, "name" | "restart">[],
): string | null {
  const found = containers.find(({ restart }) => restart !== "" && restart !== "no");
  if (found === undefined) return null;
  const { name, restart } = found;
  return `container "${name}" has the restart policy "${restart}", so ${RESTARTS}; remove it from ` +
    `the compose file, or run: docker update --restart=no ${name}`;
}

/** Returns why an engine command failed, based on the last line that it printed. */
export function engineFailure(what: string, result: OperationResult): Failure {
  const { status, failure, output } = result;
  // Skip the "See '… --help'" line that docker prints after an error message.
  const lines = output.trim().split("\n").filter((line) => !/^See '.*--help'/.test(line));
  // Engines print the full image digest, which would crowd the actual error out of a short message.
  const last = (lines.at(-1) ?? "").replace(/^(docker: )?Error( response from daemon)?: /, "")
    .replace(/(sha256:[0-9a-f]{12})[0-9a-f]{52}/g, "$1…").slice(0, 240);
  const isHere = status === STATUS.unfit || status === STATUS.absent;
  const why = failure?.why ?? (last === "" ? `it exited with ${status}` : last);
  return { why: isHere ? why : `${what}: ${why}`, scope: isHere ? "node" : "once" };
}
