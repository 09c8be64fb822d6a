/** Why a compose project cannot move to another host, each with its remedy. Pure. @module */
import { firstOf } from "../../../base/text/first_of.ts";
import { fieldsOf, listOf, textOf } from "../../../ha/agents/container/mounts.ts";
import type { ContainerFact } from "./facts.ts";
import { type Accounted, factOf, inheritedTargets, type Setting } from "./mounts.ts";
import { type ComposeService, variablesOf } from "./project.ts";

const APPLY = "apply the file with compose up --detach --remove-orphans";
/** Addresses that every host has. */
const EVERYWHERE = /^(|0\.0\.0\.0|::1?|127\.[\d.]+)$/;

/** Returns why the data of a mount would stay behind; null if it would not. */
export function mountRefusal(mount: Accounted, { project, facts }: Setting): string | null {
  const { service, target, place, path, volume, isAnonymous } = mount;
  const who = `service "${service}"`;
  if (/\p{Cc}/u.test(`${target}${path}`)) return `${who} mounts a path with a control character`;
  if (place === "shared") {
    return `${who} can write to ${path}, which belongs to the host and cannot move; mount it ` +
      "read-only, or mount only the directory with the service's data";
  }
  if (place === "single-file") {
    return `${who} can write to the file ${path}, and only directories can move; put it into ` +
      `${project.folder}, mount it read-only, or name its directory with --data`;
  }
  if (place === "device") {
    return `volume "${volume}" is a device of this host; copy its data into a plain volume`;
  }
  const { replicas = 1 } = project.services.find(({ name }) => name === service) ?? {};
  if (isAnonymous && replicas > 1) {
    return `each of the ${replicas} containers of ${who} has its own volume at ${target}; mount a ` +
      "named volume or a tmpfs there";
  }
  const stranger = facts.volumes.find(({ name }) => name === volume)?.stranger ?? "";
  return place !== "volume" || stranger === ""
    ? null
    : `volume "${volume}" is also used by container "${stranger}", which would not move; remove ` +
      "that container, or add it to the project";
}

/** Returns what ties a service to this host. `address` is the one that moves with it. */
export function serviceRefusals(
  { name, fields, image }: ComposeService,
  { facts }: Setting,
  address: string | null,
): readonly string[] {
  const who = `service "${name}"`;
  const foreign = [fields.network_mode, fields.pid, fields.ipc, ...listOf(fields.volumes_from)]
    .map(textOf).filter((each) => each.startsWith("container:"));
  const bound = listOf(fields.ports).map(addressOfPort)
    .filter((each) => !EVERYWHERE.test(each) && each !== address?.split("/")[0]);
  return [
    ...facts.images.has(name)
      ? []
      : [`the image "${image}" of ${who} is not here; ${APPLY} --force-recreate`],
    ...foreign.map((each) =>
      `${who} depends on ${each}, which would not move; add it to the project`
    ),
    ...bound.map((each) =>
      `${who} publishes a port on ${each}, which the other host does not have; leave the address out`
    ),
  ];
}

export function addressOfPort(port: unknown): string {
  if (typeof port !== "string") return textOf(fieldsOf(port).host_ip);
  return /^\[?(.*?)\]?:[\d-]*:[^:]+$/.exec(port)?.[1] ?? "";
}

/**
 * Returns how a container differs from what the files say, as it does if they were edited, or if it
 * was started with other variables. pentad would then run something else, perhaps without its data.
 */
export function containerRefusals(
  container: ContainerFact,
  mounts: readonly Accounted[],
  setting: Setting,
): readonly string[] {
  const { name, isRunning, exitCode, isUnhealthy } = container;
  const who = `container "${name}"`;
  if (container.service === "") {
    return [
      `${who} has the project's label, but no compose program made it, so it would not move; remove it`,
    ];
  }
  const service = setting.project.services.find((each) => each.name === container.service);
  if (service === undefined) {
    return isRunning ? [`${who} is not in the compose file; ${APPLY}`] : [];
  }
  const inherited = inheritedTargets(service, setting);
  const unknown = container.mounts.filter(({ source, target }) => {
    const planned = mounts.find((each) => each.service === service.name && each.target === target);
    if (planned === undefined) return !inherited.includes(target);
    if (planned.isAnonymous) return source.startsWith("/");
    if (planned.volume !== null) return planned.volume !== source;
    return planned.path === null ||
      factOf(planned.path, setting.facts).real !== factOf(source, setting.facts).real;
  });
  const changed = Object.entries(variablesOf(service.fields.environment))
    .filter(([key, value]) => typeof value === "string" && container.variables[key] !== value)
    .map(([key]) => key);
  if (hasOtherCommand(container, service)) changed.push("command");
  const remedy = `put the variables that it was started with into .env, or ${APPLY}`;
  return [
    ...unknown.map(({ source, target }) =>
      `${who} has ${source} at ${target}, but the compose file does not; ${remedy}`
    ),
    ...changed.length === 0
      ? []
      : [`${who} has another ${firstOf(changed, 3)} than the compose file; ${remedy}`],
    ...isRunning && isUnhealthy
      ? [`the health check of ${who} fails, so pentad would restart the project; repair it first`]
      : [],
    ...!isRunning && exitCode !== 0
      ? [`${who} has exited with ${exitCode}; repair it, and ${APPLY}`]
      : [],
  ];
}

/** Only a list can be compared, because each program splits a text in its own way. */
function hasOtherCommand({ command }: ContainerFact, { fields }: ComposeService): boolean {
  const wanted = Array.isArray(fields.command) ? fields.command : [];
  // Some versions of podman put the entry point first.
  return wanted.some((word, at) =>
    typeof word === "string" && word !== command.at(at - wanted.length)
  );
}
