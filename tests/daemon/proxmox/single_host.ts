/** A Proxmox VE host that is in no cluster, made of the stand-ins in `pve_units.ts`. @module */
// deno-lint-ignore-file no-await-in-loop -- one thing happens after the other
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import {
  PMXCFS_DATABASE,
  writePmxcfsDatabase,
} from "../../../mod/proxmox/adoption/pmxcfs_database.ts";
import { pacer } from "../../support/pace.ts";
import type { SystemdHost } from "../../support/systemd_host.ts";
import { installPveUnits, putFile } from "./pve_units.ts";

const LIMIT_MS = 180_000;
const IDLE_UNIT = "[Service]\nType=oneshot\nExecStart=/bin/true\n";

export function sh(host: SystemdHost, script: string): Promise<string> {
  return host.must("sh", "-ec", script);
}

export async function until(host: SystemdHost, script: string): Promise<void> {
  const rest = pacer(250);
  for (const end = performance.now() + LIMIT_MS; performance.now() < end; await rest()) {
    if ((await host.run("sh", "-ec", script)).code === 0) return;
  }
  assert.fail(`not in time: ${script}\n${await sh(host, "journalctl --no-pager -n 60")}`);
}

interface SingleHost {
  /** The folder that the host shows as /given. */
  readonly given: string;
  /** The end of its name, and of its address. */
  readonly number: number;
  /** The content of its `config.db`. */
  readonly files: Readonly<Record<string, string>>;
}

export async function setUpSingleHost(
  host: SystemdHost,
  { given, number, files }: SingleHost,
): Promise<void> {
  const [name, address] = [`pve${number}`, `192.0.2.${number}`];
  await installPveUnits(host, name);
  for (const unit of ["spiceproxy", "pvestatd", "pvescheduler"]) {
    await putFile(host, `/lib/systemd/system/${unit}.service`, IDLE_UNIT);
  }
  const settings = {
    name,
    state: "/var/lib/pentad",
    run: "/run/pentad",
    links: [`${address}:5415`],
    peer: `${address}:5406`,
    watchdog: "process",
    mount: "/etc/pentad-cluster",
  };
  await putFile(host, "/etc/pentad/settings.json", JSON.stringify(settings));
  const tree = new Map(Object.entries(files).map(([path, text]) => [path, encodeText(text)]));
  writePmxcfsDatabase(`${given}/before.db`, tree, 1);
  await sh(
    host,
    `ln -s /bin/true /usr/bin/pvecm; echo "${address} ${name}" > /etc/hosts
    cp /given/before.db ${PMXCFS_DATABASE}`,
  );
}
