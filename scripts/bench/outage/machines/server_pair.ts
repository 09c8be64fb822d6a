/** A pair that protects a whole server with nginx. @module */
import { serverUnit } from "../../../../mod/base/server/boot.ts";
import { MOUNTS_FOLDER } from "../../../../mod/base/requirements/places.ts";
import type { Node } from "../../../../tests/twin/bed/bed.ts";
import { openBed, PROTECT, SHRINK } from "../../../../tests/twin/servers/office.ts";
import { type Answer, lostWrites } from "../answers.ts";
import type { Order } from "../client/client_main.ts";
import { SITE, UPLOADS } from "../clusters/web.ts";
import { MachinePair } from "./pair.ts";

const INSTALL = `${SHRINK}
echo '${SITE}' > /etc/nginx/sites-available/default; install -d -o www-data ${UPLOADS}
systemctl -q enable nginx; systemctl restart nginx`;
const STORED_UPLOADS = `${MOUNTS_FOLDER}/office/rootfs${UPLOADS}`;
const EVERY_MS = 50;

export class ServerPair extends MachinePair {
  protected readonly resource = "group:office";
  protected readonly startLine = "disk-office=request_start";

  /** Forms the pair from the package `deb`. */
  static async open(deb: string): Promise<ServerPair> {
    return new ServerPair(await openBed(deb, { install: INSTALL }));
  }

  protected get order(): Order {
    const floating = this.bed.rack.address("plain");
    return { service: "web", hosts: [], floating, everyMs: EVERY_MS };
  }

  async protect(): Promise<void> {
    await this.bed.shell("nodeA", `${PROTECT}; chattr +DS ${STORED_UPLOADS}`);
  }

  /** A server's own boot begins with its systemd. */
  protected async readBootTime(): Promise<number> {
    const show = "ssh plain systemctl show --value --timestamp=us+utc -p UserspaceTimestamp";
    const [, day, time] = (await this.bed.rack.must("client", show)).split(" ");
    return Date.parse(`${day}T${time}Z`);
  }

  protected readEndTime(host: Node): Promise<number> {
    return this.readJournal([host], `${serverUnit("office")}: Deactivated`);
  }

  protected async countLostWrites(answers: readonly Answer[], host: Node): Promise<number> {
    const stored = await this.bed.rack.must(host, `ls -f ${STORED_UPLOADS}`);
    return lostWrites(answers, new Set(stored.split("\n").map(Number)));
  }
}
