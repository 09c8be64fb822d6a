/**
 * `pentad witness ticket`, `list` and `remove`: manage a witness server's volumes (one storage area
 * per cluster). These commands work directly on the files, so the server need not be running.
 *
 * @module
 */
import { parseAddress } from "../../base/address.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatAddress } from "../../host/linux/net/address.ts";
import { hostAddress } from "../../host/linux/system/host_facts.ts";
import { makeTicket } from "../../host/witness/serve/tickets.ts";
import { VolumeFiles, type VolumeRecord } from "../../host/witness/serve/volume_files.ts";
import { ADDRESSES_MAX } from "../../host/witness/server_ticket.ts";
import type { Cli } from "../cli.ts";
import { asRoot } from "../install/as_root.ts";
import { refuseMember } from "./member.ts";
import { witnessSettings } from "./settings.ts";

function filesIn(state: string | undefined): VolumeFiles {
  const files = new VolumeFiles(witnessSettings({ state }).state);
  asRoot(() => Deno.mkdirSync(files.folder, { recursive: true, mode: 0o700 }));
  return files;
}

/**
 * Creates a ticket (a one-time token that lets a cluster use this witness server), and prints it
 * with instructions.
 */
export function newTicket(
  cli: Cli,
  ask: { readonly given: string[] | undefined; minutes: number; state: string | undefined },
): void {
  refuseMember();
  const files = filesIn(ask.state);
  const running = asRoot(() => files.serverAddress());
  const listening = parseAddress(running || witnessSettings({}).listen, true);
  const addresses = addressesOf(ask.given, listening?.port ?? 0);
  const { minutes } = ask;
  const { ticket, id } = asRoot(() => makeTicket(files, { addresses, minutes, at: new Date() }));
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.witness-ticket/1", ticket, id, addresses });
  }
  cli.print.line(ticket);
  cli.print.note(
    `next, run this on a cluster node that can reach ${addresses.join(" or ")}:`,
  );
  cli.print.note("  pentad storage witness set TICKET");
  cli.print.note(`valid for one cluster; expires in ${minutes} minutes`);
  if (running === null) {
    cli.print.note(
      "no server is running here yet: run pentad witness install or pentad witness serve",
    );
  }
}

/**
 * Returns the addresses at which a cluster should contact this witness server: those given with
 * `--address` or, by default, the address from which this host reaches other hosts.
 */
function addressesOf(given: readonly string[] | undefined, port: number): string[] {
  const own = hostAddress();
  const hosts = given ?? (own === null ? [] : [own]);
  if (hosts.length === 0 || hosts.length > ADDRESSES_MAX) {
    throw new ProblemError(
      "cli.usage",
      `specify 1 to ${ADDRESSES_MAX} addresses with --address HOST`,
    );
  }
  return hosts.map((host) => {
    if (parseAddress(host) !== null) return host;
    const address = formatAddress({ hostname: host.replace(/^\[(.*)\]$/, "$1"), port });
    if (parseAddress(address) !== null) return address;
    throw new ProblemError("cli.usage", `"${host}" is not of the form HOST or HOST:PORT`);
  });
}

/** Prints the witness server's storage volumes and the cluster that each belongs to. */
export function listVolumes(cli: Cli, state: string | undefined): void {
  const files = filesIn(state);
  const { sound: records, damaged } = asRoot(() => files.records());
  const now = new Date().toISOString();
  if (cli.print.format === "json") {
    const volumes = records.map((record) => {
      const { id, made, until, claim } = record;
      return { id, state: stateOf(record, now), made, until, claim };
    });
    return cli.print.json({ schema: "pentad.witness-volumes/1", volumes, damaged });
  }
  cli.print.table(
    ["VOLUME", "STATE", "CLUSTER", "ASKED BY", "FROM", "SINCE"],
    records.map((record) => {
      const { id, claim, made } = record;
      const who = claim === null ? ["–", "–", "–"] : [claim.name, claim.node, claim.address];
      return [id, stateOf(record, now), ...who, claim?.at ?? made];
    }),
  );
  for (const id of damaged) {
    cli.print.note(
      `"${files.folder}/${id}.json" is damaged; restore it, or delete the volume with ` +
        `pentad witness remove ${id}`,
    );
  }
}

/**
 * The state of a cluster's storage volume on the witness server. `copy` means that an older copy of
 * the volume was restored, and the cluster has not accepted it yet.
 */
function stateOf({ claim, until, lost }: VolumeRecord, now: string): string {
  if (claim === null) return until < now ? "expired" : "waiting";
  return lost > 0 ? "copy" : "used";
}

/** Deletes a cluster's storage volume from the witness server; `id` is a prefix of its ID. */
export function removeVolume(cli: Cli, state: string | undefined, id: string): void {
  if (!/^[0-9a-f]{8,32}$/.test(id)) {
    throw new ProblemError("cli.usage", "a volume id must be 8 to 32 lower-case hex digits");
  }
  const files = filesIn(state);
  const found = asRoot(() => files.ids().filter((each) => each.startsWith(id)));
  const [only] = found;
  if (only === undefined || found.length > 1) {
    const why = only === undefined
      ? `no volume id begins with "${id}"`
      : `several volume ids begin with "${id}"`;
    throw new ProblemError("witness.no-such-volume", why);
  }
  asRoot(() => files.forget(only));
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.witness-volumes/1", removed: only });
  }
  cli.print.note(`volume ${only} was deleted; a running server will close its connections shortly`);
}
