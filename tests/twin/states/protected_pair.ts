/**
 * A pair of hosts with systemd that can be brought into each state of the table. It protects the
 * unit `shop`, with a disk, snapshots, backups, an address, a check and two jobs. The stop of that unit can
 * be held up, so that a move lasts as long as a test needs.
 *
 * @module
 */
import { timingOf } from "../../../mod/base/timing.ts";
import type { PairState } from "../../../mod/explain/states/feature_table.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { ANSWERS } from "../../../mod/storage/mod.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { findUndeclared } from "../../base/stored/declared.ts";
import type { CommandResult } from "../../daemon/states/cells.ts";
import { APT } from "../actions/action.ts";
import { type Bed, COMMAND_LIMIT_S, finishAll, NODES } from "../bed/bed.ts";
import { DISK_MIB } from "../bed/shared_disk.ts";

export const SHOP_PORT = 8000;
export const BACKUP_INTERVAL_S = 40;
/** These services have nothing but a directory. Each `protect` takes a new one. */
const SPARES = ["spare1", "spare2", "spare3", "spare4", "spare5"];

/** `/unfit` and `/fit` decide the result of the check; `/open/NAME` writes to a directory outside its disk. */
const SERVER = `import os, signal
from socket import *
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
server, answer, files = create_server(("", ${SHOP_PORT})), b"open", []
while True:
    client = server.accept()[0]
    try:
        path = (client.recv(999).decode().split() + ["", "/"])[1]
        if path in ("/fit", "/unfit"): answer = b"open" if path == "/fit" else b"shut"
        if path.startswith("/open/"):
            files.append(open(f"/srv/{path[6:]}/queue.db", "wb", 0)); files[-1].write(b"order")
        if path == "/close": files.clear()
        client.send(b"HTTP/1.0 200 OK\\r\\n\\r\\n" + answer)
    except OSError: pass
    client.close()`;

const INSTALL = `${APT} restic
printf %s '${SERVER}' > /usr/local/bin/shop
cd /etc/systemd/system
printf '%s\\n' [Service] 'ExecStart=/usr/bin/python3 -I /usr/local/bin/shop' TimeoutStopSec=900 \\
  'ExecStop=/bin/sh -c "while [ -e /run/hold ]; do sleep 0.5; done"' > shop.service
for name in ${SPARES.join(" ")}; do
  printf '%s\\n' [Service] 'ExecStart=/bin/sleep infinity' > $name.service
done
printf '%s\\n' [Timer] 'OnCalendar=*:*:0/10' AccuracySec=1s > often.timer
printf '%s\\n' [Timer] OnCalendar=2100-01-01 > never.timer
for name in often never; do
  printf '%s\\n' [Service] Type=oneshot "ExecStart=/bin/sh -c 'hostname >> /given/$name'" > $name.service
  : >> /given/$name
done
systemctl daemon-reload`;

export class ProtectedPair {
  readonly bed: Bed;
  state: PairState = "healthy";
  /** The spare service that is protected; null if none is. */
  spare: string | null = null;
  readonly #unusedSpares = [...SPARES];

  constructor(bed: Bed) {
    this.bed = bed;
  }

  /** Protects `shop` on a bed that is open. */
  async open(): Promise<void> {
    const { bed } = this;
    await bed.openServers();
    await finishAll(NODES.map((node) => bed.shell(node, INSTALL)));
    await bed.shell(
      "nodeA",
      `mkdir /srv/shop; echo 1 > /srv/shop/orders; systemctl start shop often.timer never.timer
      until curl -s localhost:${SHOP_PORT}; do sleep 0.2; done
      pentad protect shop --data /srv/shop --size ${DISK_MIB}M --job often.timer --job never.timer \\
        --address ${bed.rack.spareAddress(0)}/24 --yes \\
        --check 'curl -sSm 20 $PENTAD_ADDRESS:${SHOP_PORT} | grep open'
      pentad ha set systemd:shop --stop-timeout 900
      pentad snapshot shop --name first
      pentad snapshot set shop --every 20s --hourly 2
      pentad backup set shop --repository /mnt/backup/shop --every ${BACKUP_INTERVAL_S}s \\
        --trial-every ${BACKUP_INTERVAL_S}s
      pentad backup run shop
      pentad ha health-url on`,
    );
  }

  /** Brings the pair from the former state into this one. `sole-survivor` must follow `no-standby`. */
  async enter(state: PairState): Promise<void> {
    if (state !== "sole-survivor") await this.#heal();
    this.state = state;
    switch (state) {
      case "healthy":
        return;
      case "no-standby":
        await this.#protectSpare();
        await this.#loseStandby();
        // The copy is outdated as soon as DRBD notices, some seconds before the node counts as down.
        return await this.#until("nodeB is down, and its copy is old", ({ nodes, disks = [] }) => {
          const isDown = nodes.some(({ state }) => state === "down");
          return isDown && disks.every(({ current }) => current.length === 1);
        });
      case "no-witness":
        await this.bed.shell("client", "systemctl stop pentad-witness");
        return await this.#until("nodeA is the sole owner", ({ ha, witness }) => {
          return ha.sole_owners !== undefined && witness?.reached_by.length === 0;
        });
      case "sole-survivor":
        await this.bed.shell("client", "systemctl stop pentad-witness");
        return await this.#until("the majority is gone", ({ quorate }) => !quorate);
      case "never-witnessed":
        await this.#removeWitness();
        await this.#loseStandby();
        return await this.#until("the majority is gone", ({ quorate }) => !quorate);
      case "disarmed":
        return void await this.bed.shell("nodeA", "pentad ha disarm --wait 120");
      case "moving":
        await this.bed.shell("nodeA", "touch /run/hold; pentad ha relocate group:shop nodeB");
        return await this.bed.expectTrue(
          "nodeA",
          "systemctl is-active shop | grep -q deactivating",
        );
    }
  }

  /** Runs a script on nodeA. */
  async command(script: string): Promise<CommandResult> {
    const { code, out, err } = await this.bed.run("nodeA", script, 2 * COMMAND_LIMIT_S);
    return { code, said: out + err };
  }

  async readStatus(): Promise<StatusDocument> {
    const status = await this.bed.readStatus("nodeA");
    if (status === null) throw new Error("The daemon on nodeA does not answer");
    return status;
  }

  /** Names each file that nodeA has stored, but that the table of stored files lacks. */
  async findUndeclaredFiles(): Promise<string[]> {
    const list = async (folder: string, known: string) => {
      // The files whose names begin with a dot in /etc/pve are computed, not stored.
      const find =
        `find ${folder} -ignore_readdir_race -type f ! -path '/etc/pve/.*' -printf '%P\\n'`;
      const paths = (await this.bed.run("nodeA", find)).out.trim().split("\n");
      if (!paths.includes(known)) throw new Error(`${folder} on nodeA lacks ${known}`);
      return paths;
    };
    return [
      ...findUndeclared("state", await list("/var/lib/pentad", "node.json")),
      ...findUndeclared("tree", await list("/etc/pve", "ha/resources.cfg")),
    ];
  }

  /** Starts a spare service, and returns its name and the command that protects it. */
  async startSpare(): Promise<{ readonly name: string; readonly protect: string }> {
    const name = this.#unusedSpares.shift() ?? "";
    await this.bed.shell(
      "nodeA",
      `mkdir /var/lib/${name}; date > /var/lib/${name}/file; systemctl start ${name}`,
    );
    // The shared device plays the content of a new volume.
    if (this.spare === null) await this.bed.shell("nodeA", "blkdiscard -fz /dev/drbd201");
    const options = `--data /var/lib/${name} --size 64M --no-snapshots --yes`;
    return { name, protect: `pentad protect ${name} ${options}` };
  }

  async #protectSpare(): Promise<void> {
    const { name, protect } = await this.startSpare();
    await this.bed.shell("nodeA", protect);
    this.spare = name;
  }

  /** Ends the former state, and leaves the service on nodeA. */
  async #heal(): Promise<void> {
    const { bed } = this;
    await bed.shell("client", "systemctl start pentad-witness");
    await bed.shell("nodeA", "rm -f /run/hold; pentad ha arm --wait 120");
    await this.#until("the pair is whole", ({ ha, resources, operations = [] }) => {
      const isRunning = resources.every(({ state }) => state === "started");
      return isRunning && ha.sole_owners === undefined && operations.length === 0;
    });
    await bed.shell("nodeA", "pentad ha relocate group:shop nodeA --wait 120");
    await bed.expectAllOn("nodeA");
  }

  /** Until heartbeats have confirmed the new votes, a node that loses its peer pauses its services. */
  async #removeWitness(): Promise<void> {
    await this.bed.shell("nodeA", "pentad storage witness remove");
    await until("nodeB counts two votes", COMMAND_LIMIT_S, async () => {
      return (await this.bed.readStatus("nodeB"))?.votes.expected === 2;
    });

    const confirmedAt = Date.now() + 3 * timingOf("standard").beatMs;
    await this.#until("further heartbeats have arrived", ({ at, nodes }) => {
      const silentMs = nodes.find(({ self }) => !self)?.silent_ms ?? Infinity;
      return Date.parse(at) - silentMs > confirmedAt;
    });
  }

  /** The stand-in for DRBD notices nothing, so this does what DRBD does when its peer is gone. */
  async #loseStandby(): Promise<void> {
    await this.bed.cutPower("nodeB");
    await this.bed.shell(
      "nodeA",
      `touch /given/drbd/alone
      for file in /etc/drbd.d/*.res; do
        disk=$(basename $file .res); drbdadm adjust $disk
        /var/lib/pentad/drbd-helper fence-peer $disk || [ $? = ${ANSWERS.goOn} ]
      done`,
    );
  }

  #until(what: string, isSo: (status: StatusDocument) => boolean): Promise<void> {
    return until(what, COMMAND_LIMIT_S, async () => isSo(await this.readStatus()));
  }
}
