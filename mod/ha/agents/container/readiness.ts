/**
 * The files that a host needs for a container. The engine and the image are checked by the driver's
 * `find`, which also fetches the image.
 *
 * @module
 */
import { missingFile, needFile, stampOf } from "../../readiness/files.ts";
import type { Inspection } from "../../readiness/inspection.ts";
import { type ContainerAction, isStored } from "./container.ts";
import { Engine } from "./engine.ts";
import { CONFIG_MS } from "./images.ts";
import { readProject } from "./mounts.ts";

export function inspectContainer({ name, runs }: ContainerAction, host: Inspection): void {
  const paths = isStored(runs)
    ? runs.hostFiles
    : "compose" in runs
    ? pathsOfProject(host, name, runs.compose)
    : runs.paths;
  for (const path of paths) needFile(host, path, missingFile(path));
}

function pathsOfProject(host: Inspection, name: string, file: string): readonly string[] {
  if (!needFile(host, file, missingFile(file))) return [];
  const { subject: { id }, ports } = host;
  const paths = host.ask<readonly string[] | null>({
    key: `project ${id} ${stampOf(host, [file])}`,
    repeat: "if-unready",
    run: (done) => {
      const call = { id, words: ["config", name, file], timeoutMs: CONFIG_MS } as const;
      new Engine(ports.process).run({ ...call, role: "look" }, ({ status, output }) => {
        const services = status === 0 ? readProject(output, file) : null;
        done(services?.flatMap((service) => service.paths) ?? null);
      });
    },
  });
  if (paths === null) host.doubts(`cannot read the project in ${file}`);
  return paths ?? [];
}
