/** The five kinds of service: how each comes to be protected, and how its host shows that it runs. @module */
import { writeGuest } from "../../host/guests.ts";
import type { Bed } from "../bed/bed.ts";
import { PROTECT } from "../servers/office.ts";
import { command } from "../servers/steps.ts";
import { PG_DATA, POSTGRESQL } from "../services/postgresql.ts";

export interface ServiceKind {
  /** What the user types. */
  readonly name: string;
  /** What `pentad list` calls it. */
  readonly kind: string;
  protect(bed: Bed): Promise<unknown>;
  /** Prints something that each run has of its own, and nothing on a host where it does not run. */
  readonly identify: string;
  readonly logged: RegExp;
  /** A script with `pentad shell`, and what it prints. */
  readonly shell: readonly [script: string, output: RegExp];
  /** How `pentad move` says that it moves. */
  readonly method: RegExp;
}

const COLD = /it stops first/;
export const BUILD_PROJECT = `mkdir /srv/shop; cd /srv/shop
tar -ch /bin/busybox $(ldd /bin/busybox | grep -o '/[^ ]*') /usr/bin/sh | docker import - shop
echo '{services: {web: {image: shop, restart: always, init: true, ports: ["8080:80"], volumes: ["data:/data"],
  command: "busybox sh -c \\"echo shop is open; exec busybox httpd -f -h /\\""}}, volumes: {data: {}}}' > compose.yaml
docker compose up -d; docker exec shop-web-1 busybox touch /data/order`;
const GUEST = "name: mail\nmemory: 32\nkvm: 0\nvga: none\nserial0: socket\nvirtio0: /given/guest\n";

function offerAddress({ rack }: Bed, number: number): string {
  return `--address ${rack.spareAddress(number)}/24 --yes`;
}

export const KINDS: Readonly<Record<string, ServiceKind>> = {
  server: {
    name: "office",
    kind: "server",
    protect: (bed) => command(bed, "nodeA", PROTECT),
    identify: "pgrep -x systemd-nspawn",
    logged: /redis-server|nginx|systemd/,
    shell: ["pentad shell office -- hostname", /^plain$/],
    method: COLD,
  },
  unit: {
    name: "nginx",
    kind: "unit",
    async protect(bed) {
      await bed.shell("nodeA", "systemctl -q enable --now nginx");
      await command(
        bed,
        "nodeA",
        `pentad protect nginx --data /var/www --size 2G ${offerAddress(bed, 0)}`,
      );
    },
    identify: "systemctl show --property MainPID --value nginx | grep -vx 0",
    logged: /Started nginx/,
    // This one is typed at a terminal. The exit code of the shell is that of the command.
    shell: [
      `echo 'echo "in $PWD"; exit 7' | script -qec 'pentad shell nginx' /dev/null || echo "exit $?"`,
      /in \/var\/www\b[^]*exit 7$/,
    ],
    method: COLD,
  },
  database: {
    name: "postgresql",
    kind: "database",
    async protect(bed) {
      await bed.shell("nodeA", `cd /; ${POSTGRESQL.seed}`);
      await bed.shell("nodeB", "systemctl start postgresql");
      await command(bed, "nodeA", `pentad protect postgresql ${offerAddress(bed, 1)}`);
    },
    identify: "cd /; runuser -u postgres -- psql -Atc " +
      "'select pg_postmaster_start_time() where not pg_is_in_recovery()'",
    logged: /database system is ready/,
    shell: ["pentad shell postgresql -- pwd", new RegExp(`^${PG_DATA}$`)],
    method: /by a switchover/,
  },
  compose: {
    name: "shop",
    kind: "container",
    async protect(bed) {
      await bed.shell("nodeB", "systemctl -q enable --now docker");
      await bed.shell("nodeA", `systemctl -q enable --now docker\n${BUILD_PROJECT}`);
      await command(
        bed,
        "nodeA",
        `pentad protect /srv/shop/compose.yaml --size 2G ${offerAddress(bed, 2)}`,
      );
    },
    identify: "docker ps -q | xargs -r docker inspect --format '{{.State.Pid}}'",
    logged: /shop is open/,
    shell: ["echo 'busybox ls /data' | pentad shell shop", /^order$/],
    method: COLD,
  },
  guest: {
    name: "mail",
    kind: "guest",
    async protect(bed) {
      writeGuest(`${bed.rack.given}/guest`, "polite");
      await bed.shell(
        "nodeA",
        `for path in nodes nodes/nodeA nodes/nodeA/qemu-server; do
          pentad config ls $path || pentad config mkdir $path
        done
        pentad config set nodes/nodeA/qemu-server/100.conf '${GUEST}'; pentad ha add vm:100 --wait 120`,
      );
    },
    identify: "pgrep qemu-system",
    // QEMU prints nothing while all is well.
    logged: /has logged nothing/,
    // The guest sends R over its serial line. The FIFO is an input that never ends.
    shell: ["mkfifo /root/keys; pentad -q shell mail <> /root/keys | head -c 1", /^R$/m],
    method: /by live migration/,
  },
};
