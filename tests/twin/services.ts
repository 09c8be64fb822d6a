/** The four services: how each is first set up, and what the application does with it. @module */
import { DISK_MIB } from "./bed/shared_disk.ts";

export const SERVICES = ["postgresql", "mariadb", "redis", "nginx"] as const;
export type Service = typeof SERVICES[number];

export const PG_CONFIG = "/etc/postgresql/17/main";

interface ServiceFacts {
  /** The unit that is enabled, and the one in which the server runs. */
  readonly units: readonly [string, string];
  readonly program: string;
  /** What `pentad ha` calls the service, and the resource that stands for it in the status. */
  readonly resources: readonly [string, string];
  readonly protectOptions: string;
  /** Turns the package's installation into the application's server, and starts it. */
  readonly seed: string;
  /** Whether one server with these settings keeps every acknowledged write in a power cut. */
  readonly isDurable: boolean;
  write(row: number): string;
  /** Lists the rows that were written. */
  readonly list: string;
}

const SITE = `server {
  listen 80 default_server;
  root /var/www/html;
  location /ledger/ { dav_methods PUT; autoindex on; access_log off; }
  include /etc/nginx/shop.d/*.conf;
}`;

export const FACTS: Readonly<Record<Service, ServiceFacts>> = {
  postgresql: {
    units: ["postgresql", "postgresql@17-main"],
    program: "postgres",
    resources: ["ocf:postgresql", "ocf:postgresql"],
    protectOptions: "",
    seed: `pg_conftool set listen_addresses '*'
      echo 'host all all samenet scram-sha-256' >> ${PG_CONFIG}/pg_hba.conf
      systemctl start postgresql
      runuser -u postgres -- psql -q -v ON_ERROR_STOP=1 -c "create user app password 'secret'" \\
        -c "create user boss superuser password 'secret'" -c 'create database shop owner app' \\
        -c '\\c shop' -c 'alter default privileges grant all on tables to app' \\
        -c 'create table ledger (n bigint primary key)'`,
    isDurable: true,
    write: (row) => `insert into ledger values (${row})`,
    list: "select n from ledger",
  },
  mariadb: {
    units: ["mariadb", "mariadb"],
    program: "mariadbd",
    resources: ["ocf:mariadb", "ocf:mariadb"],
    protectOptions: "",
    seed: `sed -i '/^bind-address/s/127.0.0.1/0.0.0.0/' /etc/mysql/mariadb.conf.d/50-server.cnf
      systemctl start mariadb
      mariadb -e "create database shop; create table shop.ledger (n bigint primary key);
        grant all on shop.* to app identified by 'secret'"`,
    isDurable: true,
    write: (row) => `insert into ledger values (${row})`,
    list: "select n from ledger",
  },
  redis: {
    units: ["redis-server", "redis-server"],
    program: "redis-server",
    resources: ["ocf:redis", "ocf:redis"],
    protectOptions: "",
    seed: `sed -i 's/^bind .*/bind 0.0.0.0/; $a requirepass secret' /etc/redis/redis.conf
      systemctl start redis-server`,
    isDurable: false,
    write: (row) => `sadd ledger ${row}`,
    list: "smembers ledger",
  },
  nginx: {
    units: ["nginx", "nginx"],
    program: "nginx",
    resources: ["group:nginx", "systemd:nginx"],
    protectOptions: `--data /var/www --size ${DISK_MIB}M`,
    seed: `mkdir /etc/nginx/shop.d; install -d -o www-data /var/www/html/ledger
      echo '${SITE}' > /etc/nginx/sites-available/default
      systemctl start nginx`,
    isDurable: false,
    write: (row) => `PUT /ledger/${row}`,
    list: "GET /ledger/",
  },
};
