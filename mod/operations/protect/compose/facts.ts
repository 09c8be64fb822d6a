/** What a host says about a compose project's containers, images, volumes and paths. Pure. @module */
import { LABELS } from "../../../ha/agents/container/engine.ts";
import {
  type Fields,
  fieldsOf,
  listOf,
  plain,
  textOf,
} from "../../../ha/agents/container/mounts.ts";
import { variablesOf } from "./project.ts";
import { parseJson } from "../../../base/codec/json.ts";

export interface Facts {
  /** The containers that run the project now; empty for an update, which replaces them. */
  readonly containers: readonly ContainerFact[];
  /** By the name of the service; absent if the engine does not have the image. */
  readonly images: ReadonlyMap<string, ImageFact>;
  /** The volumes that the project names, mounts or has created, as far as they exist. */
  readonly volumes: readonly VolumeFact[];
  readonly paths: ReadonlyMap<string, PathFact>;
}

export interface ContainerFact {
  readonly name: string;
  readonly service: string;
  readonly imageId: string;
  /** Of its first process; 0 if it has none. */
  readonly pid: number;
  readonly command: readonly string[];
  readonly isRunning: boolean;
  readonly exitCode: number;
  readonly isUnhealthy: boolean;
  readonly variables: Fields;
  /** What it can write to. `source` is a path on the host, or the name of a volume. */
  readonly mounts: readonly {
    readonly source: string;
    readonly target: string;
    /** Where the engine has a volume's data. */
    readonly mountpoint?: string;
  }[];
}

export interface ImageFact {
  /** Without `sha256:`. */
  readonly id: string;
  readonly bytes: number;
  /** Milliseconds since 1970. */
  readonly created: number;
  /** Each as `REPOSITORY@DIGEST`. */
  readonly digests: readonly string[];
  readonly tags: readonly string[];
  /** Where it declares volumes. */
  readonly volumes: readonly string[];
}

export interface VolumeFact {
  readonly name: string;
  /** Its name in the compose file that created it; may be empty. */
  readonly key: string;
  readonly driver: string;
  readonly options: Fields;
  readonly mountpoint: string;
  /** A container outside the project that mounts it; empty if there is none. */
  readonly stranger: string;
}

export interface PathFact {
  /** The path without symbolic links. */
  readonly real: string;
  /** `other` is a socket, a device or a pipe. */
  readonly type: "directory" | "file" | "other" | "missing";
  /** As `stat -f` names it. */
  readonly fileSystem: string;
}

/** Reads the output of `container inspect`, without the containers of `compose run`. */
export function readContainerFacts(output: string): readonly ContainerFact[] {
  return listOf(parseJson(output)).map(fieldsOf).flatMap(
    ({ Name, Image, State, Config, Mounts }) => {
      const labels = fieldsOf(fieldsOf(Config).Labels);
      if (labels[LABELS.oneOff] === "True") return [];
      const state = fieldsOf(State);
      const mounts = listOf(Mounts).map(fieldsOf)
        .filter(({ Type, RW }) => Type === "volume" || (Type === "bind" && RW !== false));
      return [{
        name: textOf(Name).replace(/^\//, ""),
        service: textOf(labels["com.docker.compose.service"]),
        imageId: idOf(Image),
        pid: Number(state.Pid ?? 0),
        command: listOf(fieldsOf(Config).Cmd).map(textOf),
        isRunning: state.Running === true && state.Restarting !== true,
        exitCode: Number(state.ExitCode ?? 0),
        isUnhealthy: fieldsOf(state.Health ?? state.Healthcheck).Status === "unhealthy",
        variables: variablesOf(fieldsOf(Config).Env),
        mounts: mounts.map(({ Type, Name, Source, Destination }) => ({
          source: plain(textOf(Type === "volume" ? Name : Source)),
          target: plain(textOf(Destination)),
          ...Type === "volume" && { mountpoint: textOf(Source) },
        })),
      }];
    },
  );
}

/** Reads the output of `image inspect` for one image; null if there is none. */
export function readImageFact(output: string): ImageFact | null {
  const { Id, Size, Created, RepoDigests, RepoTags, Config } = fieldsOf(
    listOf(parseJson(output))[0],
  );
  if (!/^[0-9a-f]{64}$/.test(idOf(Id))) return null;
  return {
    id: idOf(Id),
    bytes: Number(Size ?? 0),
    created: Date.parse(textOf(Created)) || 0,
    digests: listOf(RepoDigests).map(textOf),
    tags: listOf(RepoTags).map(textOf),
    volumes: Object.keys(fieldsOf(fieldsOf(Config).Volumes)).map(plain),
  };
}

/** Reads the output of `volume inspect` for one volume; null if there is none. */
export function readVolumeFact(output: string, stranger: string): VolumeFact | null {
  const { Name, Driver, Options, Labels, Mountpoint } = fieldsOf(listOf(parseJson(output))[0]);
  if (textOf(Name) === "") return null;
  return {
    name: textOf(Name),
    key: textOf(fieldsOf(Labels)["com.docker.compose.volume"]),
    driver: textOf(Driver),
    options: fieldsOf(Options),
    mountpoint: textOf(Mountpoint),
    stranger,
  };
}

function idOf(value: unknown): string {
  return textOf(value).replace(/^sha256:/, "");
}
