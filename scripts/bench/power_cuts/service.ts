/** The service whose outages are measured, as it is seen from this machine. @module */
import { Beacons } from "../../../tests/lab/beacons.ts";
import { LUN } from "../../../tests/lab/lab_node.ts";
import { assertAlone, newest } from "../../../tests/lab/records.ts";
import type { Lab } from "../../lab/lab.ts";

/** Interval at which the service's output is read; an outage may be overstated by twice this. */
export const LOOK_MS = 10;

/** One run of the service. */
export interface Run {
  /** 1 for the first run that wrote anything, and one more for each further run. */
  readonly number: number;
  readonly host: string;
}

export interface Service {
  /** The options of its resource. */
  readonly resource: { readonly command: string; readonly recover_on: "storage" | "death" };
  /** Returns the latest run; null before the first one. */
  latest(): Run | null;
  /** Throws if two runs ever wrote at the same time; returns what it checked. */
  assertAlone(): Promise<string>;
  close(): void;
}

/**
 * A service that writes to the shared disk. Storage proof promises only that the disk takes no more
 * writes from the old node, so the records on that disk are what must be checked.
 */
export async function diskWriter(lab: Lab): Promise<Service> {
  return {
    resource: { command: `${await share(lab, "writer.pl")} ${LUN} 0`, recover_on: "storage" },
    latest() {
      const record = newest(lab, 0);
      return record && { number: record.token, host: record.host };
    },
    async assertAlone() {
      const { tenures, records } = await assertAlone(lab, 0);
      return `${tenures} runs, ${records} records on the disk`;
    },
    close() {},
  };
}

/** A service that writes to a file on this machine, which nothing but its death can prevent. */
export async function beacon(lab: Lab): Promise<Service> {
  const command = await share(lab, "beacon.sh");
  const beacons = new Beacons(lab, LOOK_MS);
  return {
    resource: { command, recover_on: "death" },
    latest() {
      const { lives } = beacons;
      const last = lives.at(-1);
      return last === undefined ? null : { number: lives.length, host: last.host };
    },
    assertAlone() {
      beacons.assertAlone();
      return Promise.resolve(`${beacons.lives.length} runs`);
    },
    close: () => beacons.end(),
  };
}

/** Copies a program to the shared directory; returns its path on a host. */
async function share(lab: Lab, name: string): Promise<string> {
  const source = new URL(`../../../tests/lab/programs/${name}`, import.meta.url);
  await Deno.copyFile(source, `${lab.share}/${name}`);
  return `/lab/${name}`;
}
