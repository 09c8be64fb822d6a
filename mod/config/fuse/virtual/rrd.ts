/**
 * The content of `.rrd`: the newest sample of each node and guest, one line each, in the format of
 * Proxmox VE 9. Heartbeats carry only three load figures per node, so most fields are `U`, which
 * stands for "unknown" in that format.
 *
 * @module
 */
import { decodeText } from "../../../base/codec/bytes.ts";
import type { Vitals } from "../../../streams.ts";
import { STATUS_FILE } from "../../state/protected_files.ts";
import type { RowsView } from "../../state/rows.ts";

/** Age in seconds after which a sample is no longer shown. */
export const SAMPLE_SECONDS_MAX = 300;

/** The load that a node last reported. */
export interface NodeSample {
  readonly node: string;
  /** When the node reported this load, in seconds since 1970. */
  readonly time: number;
  readonly vitals: Pick<Vitals, "load" | "ioDelay">;
}

/** A Proxmox VE guest, and whether the HA manager has decided that it should run. */
export interface GuestSample {
  readonly vmid: string;
  /** The name in the guest's configuration file; null if there is none. */
  readonly name: string | null;
  readonly running: boolean;
}

const UNKNOWN = "U";
/** Maximum length of a guest's name, which is a DNS name. */
const NAME_LENGTH_MAX = 253;

/** Every guest that the HA manager decided to run or to stop. */
export function guestsOf(rows: RowsView): readonly GuestSample[] {
  const services = servicesIn(rows.find(STATUS_FILE)?.data ?? new Uint8Array(0));
  const guests: GuestSample[] = [];
  for (const [id, { state }] of Object.entries(services)) {
    const vmid = /^(?:vm|ct):([1-9]\d*)$/.exec(id)?.[1];
    if (vmid === undefined || (state !== "started" && state !== "stopped")) continue;
    const [ino = 0] = rows.guests.places(vmid);
    guests.push({ vmid, name: nameIn(rows.row(ino)?.data), running: state === "started" });
  }
  return guests;
}

/** The services in the HA manager's status file; content that is not valid counts as empty. */
function servicesIn(data: Uint8Array): Readonly<Record<string, { readonly state?: unknown }>> {
  try {
    const { services } = JSON.parse(decodeText(data) ?? "") as { services?: unknown };
    if (typeof services !== "object" || services === null) return {};
    return Object.fromEntries(
      Object.entries(services).filter(([, each]) => typeof each === "object" && each !== null),
    );
  } catch {
    return {};
  }
}

function nameIn(config: Uint8Array | undefined): string | null {
  const text = config === undefined ? null : decodeText(config);
  const name = /^(?:name|hostname):[ \t]*([A-Za-z0-9.-]+)[ \t]*$/m.exec(text ?? "")?.[1];
  return name === undefined || name.length > NAME_LENGTH_MAX ? null : name;
}

/** Returns the content of `.rrd` as of `now` (seconds since 1970), with its terminating NUL. */
export function dump(
  nodes: readonly NodeSample[],
  guests: readonly GuestSample[],
  now: number,
): string {
  const fresh = nodes.filter(({ time }) => now - time <= SAMPLE_SECONDS_MAX);
  const lines = [...fresh.map(nodeLine), ...guests.map((guest) => guestLine(guest, now))];
  return lines.map((line) => `${line}\n`).join("") + "\0";
}

/**
 * Returns the line for a node, with these fields: uptime, subscription, time, load average,
 * processors, cpu, iowait, memory total and used, swap total and used, root total and used, net in
 * and out, memory available, ARC, cpu pressure, io pressure some and full, memory pressure some and
 * full.
 */
function nodeLine({ node, time, vitals }: NodeSample): string {
  const load = [time, UNKNOWN, UNKNOWN, fraction(vitals.load), fraction(vitals.ioDelay)];
  return [`pve-node-9.0/${node}`, UNKNOWN, "", ...load, ...unknown(15)].join(":");
}

/**
 * Returns the line for a guest, with these fields: uptime, name, status, template, time,
 * processors, cpu, memory max and used, disk max and used, net in and out, disk read and written,
 * host memory, and cpu, io and memory pressure (each some and full).
 */
function guestLine({ vmid, name, running }: GuestSample, now: number): string {
  const status = running ? "running" : "stopped";
  const known = [UNKNOWN, name ?? UNKNOWN, status, 0, now];
  return [`pve-vm-9.0/${vmid}`, ...known, ...unknown(17)].join(":");
}

function unknown(count: number): readonly string[] {
  return new Array(count).fill(UNKNOWN);
}

function fraction(value: number): string {
  return String(Math.round(Math.min(1, Math.max(0, value)) * 1000) / 1000);
}
