/** Redis, from Debian's packages. @module */
import type { ServiceFacts } from "./service.ts";

const LOG_IN =
  'export REDISCLI_AUTH="$(sed -n "s/^requirepass //p" /etc/redis/redis.conf | tail -n 1 | xargs)"';

export const REDIS: ServiceFacts = {
  units: ["redis-server", "redis-server"],
  program: "redis-server",
  resources: ["ocf:redis", "ocf:redis"],
  protectOptions: "",
  seed: `sed -i 's/^bind .*/bind 0.0.0.0/; $a requirepass secret' /etc/redis/redis.conf
    systemctl start redis-server`,
  isDurable: false,
  write: (row) => `sadd ledger ${row}`,
  list: "smembers ledger",
  // Redis compares strings by its locale, also in SORT.
  probes: ["eval return(tostring('a'<'B')) 0"],
  job: {
    scheduler: "timer",
    command: `${LOG_IN}; redis-cli -e smembers ledger > /mnt/backup/redis.txt`,
    list: "cat /mnt/backup/redis.txt",
  },
  backUp: "redis-cli --rdb dump.rdb",
  // A server loads the second file if it has `appendonly`, and otherwise the first.
  restore: `rm -rf /var/lib/redis/appendonlydir
    for name in dump.rdb appendonly.aof; do
      install -o redis -g redis -m 640 dump.rdb /var/lib/redis/$name
    done`,
  nextVersion: {
    edits: {
      "redis-tools": "stamp usr/bin/redis-check-rdb",
      "redis-server": `echo "# $release" | conffile /etc/redis/vendor.conf
        convert '${LOG_IN}; redis-cli exists ledger | grep -x 1 && redis-cli incr conversions'`,
    },
    probes: ["get conversions"],
    conffile: "/etc/redis/vendor.conf",
  },
};
