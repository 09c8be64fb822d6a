/** The services of a booted site: how each is installed and protected, and where its writes are. @module */
import { CLIENT_ACCESS, CLIENT_SCHEMA } from "../../../scripts/bench/outage/clusters/postgresql.ts";
import { PREPARE_UPLOADS, SITE, UPLOADS } from "../../../scripts/bench/outage/clusters/web.ts";

export const SERVICE_NAMES = ["nginx", "postgresql", "guest"] as const;
export type ServiceName = typeof SERVICE_NAMES[number];

export const ADDRESSES = { nginx: "192.0.2.10", postgresql: "192.0.2.11" } as const;
/** The guest's serial line, on the host that runs it. */
export const GUEST_SOCKET = "/run/guest.sock";
export const PLAIN_PORT = 8080;

export interface BootedService {
  /** The resource whose node is the one that serves. */
  readonly resource: string;
  /** Runs on the disks of both nodes before their first boot. */
  readonly install: string;
  /** Runs on nodeA once the cluster is formed. */
  readonly protect: string;
  /** The command that moves the service, without the name of the node. */
  readonly move: string;
  /** The name of its processes. */
  readonly program: string;
}

export const PSQL =
  "runuser -u postgres -- /usr/lib/postgresql/17/bin/psql -XAtq -v ON_ERROR_STOP=1";

export const SERVICES: Readonly<Record<ServiceName, BootedService>> = {
  nginx: {
    resource: "systemd:nginx",
    install: `echo 'keepalive_timeout 1h; ${SITE}' > /etc/nginx/sites-available/default
      mkdir -p ${UPLOADS}`,
    // Each power cut is followed by a comparison of the copies, so the disk is small.
    protect: `pentad protect nginx --data /var/www --address ${ADDRESSES.nginx}/24 --size 128M --yes
      ${PREPARE_UPLOADS}`,
    move: "pentad ha relocate group:nginx",
    program: "nginx",
  },
  postgresql: {
    resource: "ocf:postgresql",
    install: `pg_createcluster 17 main -o 'listen_addresses=*' -- --no-sync
      echo '${CLIENT_ACCESS}' >> /etc/postgresql/17/main/pg_hba.conf`,
    protect: `${PSQL} -c '${CLIENT_SCHEMA}'
      pentad protect postgresql --address ${ADDRESSES.postgresql}/24 --yes`,
    move: "pentad ha switchover ocf:postgresql",
    program: "postgres",
  },
  guest: {
    resource: "vm:100",
    install: "cp /mnt/guest.raw /root",
    protect: `pentad disk add guest --size 16M
      until drbdadm role guest | grep -q Primary; do sleep 1; done
      copy="dd if=/root/guest.raw of=$(drbdadm sh-dev guest) bs=1M oflag=direct"
      case $(drbdadm role guest) in Primary*) $copy ;; *) ssh nodeB $copy ;; esac
      pentad ha stop disk:guest --wait 120; pentad ha remove disk:guest
      mkdir -p /etc/pve/nodes/nodeA/qemu-server
      printf '%s\\n' 'memory: 32' 'kvm: 0' 'vga: none' 'virtio0: disk:guest' \\
        'args: -serial unix:${GUEST_SOCKET},server=on,wait=off' > /etc/pve/nodes/nodeA/qemu-server/100.conf
      pentad ha add vm:100`,
    move: "pentad ha migrate vm:100",
    program: "qemu-system-x86",
  },
};

/** These scripts print the stored numbers, and then make room for those of the next scene. */
export const TAKE_NUMBERS = {
  // An upload that is still under way has a temporary name, which begins with zeros.
  nginx: `find ${UPLOADS} ! -name '00*' -type f -size 1c -printf '%f\\n' -delete`,
  postgresql: `cd /; ${PSQL} -c 'DELETE FROM written RETURNING n'`,
} as const;

/** Installs a web server that pentad does not manage. It shows what one server would do in each scene. */
export const INSTALL_PLAIN_SERVER = `install -D /usr/sbin/nginx /srv/plain/plain
cat > /srv/plain/conf <<'END'
daemon off; pid /run/plain.pid; events {}
http { access_log off; server { listen ${PLAIN_PORT}; return 200 "ok"; } }
END
cat > /etc/systemd/system/plain.service <<'END'
[Service]
ExecStart=/srv/plain/plain -e stderr -c /srv/plain/conf
[Install]
WantedBy=multi-user.target
END
systemctl enable plain`;
