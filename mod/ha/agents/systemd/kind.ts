/** The kind `systemd`: a unit that pentad starts and stops. @module */
import type { SystemdAction } from "../action.ts";
import { INSTANCES } from "../property.ts";
import type { ResourceKind } from "../resource_kind.ts";
import { SYSTEMD_TIMEOUTS, SystemdDriver } from "./systemd_driver.ts";
import { readUnitName } from "./unit_name.ts";
import { inspectUnit, mountsOfUnit } from "./readiness.ts";

export const systemdKind: ResourceKind<SystemdAction> = {
  name: "systemd",
  summary: "unit",
  position: 4,
  properties: {
    unit: {
      type: "text",
      description: "systemd: the unit; default: the name of the resource",
      option: { flags: "--unit <name>" },
      appliesAtStart: true,
    },
    instances: INSTANCES,
  },
  timeouts: SYSTEMD_TIMEOUTS,
  feature: null,
  read(name, properties) {
    const read = readUnitName(properties.get("unit") ?? name);
    if (typeof read === "string") return read;
    const isEverywhere = properties.get("instances")?.toLowerCase() === "all";
    return { kind: "systemd", ...read, ...(isEverywhere && { mayStartAtBoot: true }) };
  },
  startSettings: ({ unit }) => [unit],
  identity: ({ unit }) => [unit],
  inspect: inspectUnit,
  logSource: ({ unit }) => ({ from: "journal", unit }),
  provides: ({ unit }) => unit.endsWith(".mount") ? mountsOfUnit(unit) : "unknown",
  freezeTarget: ({ unit }) => ({ by: "unit", unit }),
  driver: (ports) => new SystemdDriver(ports.process),
  preparesMove: true,
  hasSlowChecks: true,
  isProbed: true,
  isProbedWhileRunning: true,
  isAdoptable: true,
};
