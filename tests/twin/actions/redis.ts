/** What administrators do to Redis. `manual` names commands and topics of its documentation. @module */
import {
  admin,
  configure,
  everywhere,
  exhaustConnections,
  inOrder,
  isRefused,
  linger,
  listPackageRows,
  restart,
  type Row,
  sees,
  shell,
} from "./action.ts";

const WORKER = "acl setuser mailer on >secret ~jobs:* +@all";
const POLICY = "config set maxmemory-policy volatile-lru";
const INCLUDED = "echo 'slowlog-max-len 77' > /srv/redis-local.conf";

function loadLibrary(name: string): string {
  return `printf '#!lua name=${name}\\nredis.register_function("${name}", function() return 42 end)' |
    redis-cli -e -x function load`;
}

export const REDIS: Readonly<Record<string, Row>> = {
  ...listPackageRows("redis", "redis-tools redis-server"),
  "config-rewrite": {
    manual: "CONFIG REWRITE",
    isEarly: true,
    run: admin("config set maxmemory 1gb\nconfig rewrite"),
    probes: [sees("config get maxmemory")],
  },
  "config-set": {
    manual: "Key eviction: Eviction policies",
    run: admin(POLICY),
    probes: [sees("config get maxmemory-policy")],
    caveat: {
      subject: /maxmemory-policy/,
      isKept: true,
      isVolatile: true,
      remedy: admin(`${POLICY}\nconfig rewrite`),
    },
  },
  "edit-file": {
    manual: "Redis keyspace notifications: Configuration",
    impact: "restarts",
    isEarly: true,
    run: inOrder(configure("events", 'notify-keyspace-events "Ex"'), restart),
    probes: [sees("config get notify-keyspace-events")],
  },
  "more-databases": {
    manual: "Redis configuration; SELECT",
    impact: "restarts",
    run: inOrder(
      configure("databases", "databases 32"),
      restart,
      shell("redis-cli -e -n 20 set tenant 20"),
    ),
    probes: [sees("get tenant", { database: "20" })],
  },
  "include-file": {
    manual: "redis.conf: INCLUDES",
    run: inOrder(
      shell(INCLUDED),
      configure("include", "include /srv/redis-local.conf"),
      admin("config set slowlog-max-len 77"),
    ),
    probes: [sees("config get slowlog-max-len")],
    caveat: { subject: /redis-local\.conf/, isUrgent: true, remedy: everywhere(INCLUDED) },
  },
  "disable-command": {
    manual: "Redis security: Disallowing specific commands",
    impact: "restarts",
    isEarly: true,
    run: inOrder(configure("commands", 'rename-command KEYS ""'), restart),
    probes: [isRefused("keys none")],
  },
  "rotate-password": {
    manual: "Redis security: Authentication",
    run: async (side) => {
      await side.admin("config set requirepass 'keep out'");
      side.password = "keep out";
      await side.admin("config rewrite");
    },
    probes: [sees("ping"), isRefused("ping", { password: "secret" })],
  },
  "acl-user": {
    manual: "ACL: Create and edit user ACLs with the ACL SETUSER command",
    run: admin(WORKER),
    probes: [sees("llen jobs:mail", { user: "mailer", password: "secret" })],
    caveat: {
      subject: /mailer/,
      isKept: true,
      isVolatile: true,
      remedy: admin(`${WORKER}\nconfig rewrite`),
    },
  },
  "delete-user": {
    manual: "ACL DELUSER",
    run: inOrder(
      admin("acl setuser leaver on >secret +ping\nconfig rewrite"),
      linger,
      admin("acl deluser leaver\nconfig rewrite"),
    ),
    probes: [isRefused("ping", { user: "leaver", password: "secret" })],
  },
  "function": {
    manual: "Redis functions: Loading libraries and functions",
    isEarly: true,
    run: shell(loadLibrary("answer")),
    probes: [sees("fcall answer 0")],
  },
  "function-flush": {
    manual: "FUNCTION FLUSH",
    run: inOrder(shell(loadLibrary("outdated")), admin("function flush")),
    probes: [isRefused("fcall outdated 0")],
  },
  "consumer-group": {
    manual: "Redis Streams: Consumer groups",
    isEarly: true,
    run: admin(`xadd orders 1-1 item tea\nxgroup create orders packers 0
      xreadgroup group packers first streams orders >`),
    probes: [sees("xpending orders packers")],
  },
  "expiry": {
    manual: "EXPIREAT",
    isEarly: true,
    run: admin("set voucher 1 exat 4102444800\nset token 1 px 1"),
    probes: [sees(["expiretime voucher", "exists token"])],
  },
  "bulk-load": {
    manual: "Bulk loading; SWAPDB",
    run: shell("seq -f 'set item:%g 1' 20000 | redis-cli -n 2 --pipe; redis-cli -e swapdb 2 3"),
    probes: [sees("dbsize", { database: "3" })],
  },
  "flush-all": {
    manual: "FLUSHALL",
    impact: "offline",
    run: shell(
      `rows=$(redis-cli -e smembers ledger); redis-cli -e set stale 1; redis-cli -e flushall
      redis-cli -e sadd ledger $rows`,
    ),
    probes: [sees("exists stale")],
  },
  "backup": {
    manual: "Redis CLI: Remote backups of RDB files",
    run: shell("redis-cli --rdb /var/tmp/backup.rdb; redis-check-rdb /var/tmp/backup.rdb"),
    probes: [sees("type ledger")],
  },
  "rewrite-log": {
    manual: "Redis persistence: Log rewriting",
    run: admin("set rewritten 1\nbgrewriteaof\nbgsave schedule"),
    probes: [sees("get rewritten")],
  },
  "kill-clients": {
    manual: "CLIENT KILL",
    impact: "interrupts",
    run: admin("client kill type normal"),
    probes: [sees("type ledger")],
  },
  "pause-clients": {
    manual: "CLIENT PAUSE",
    run: admin("client pause 12000 write\nset resumed 1"),
    probes: [sees("get resumed")],
  },
  "runaway-script": {
    manual: "Redis programmability: Maximum execution time",
    impact: "interrupts",
    run: shell("redis-cli eval 'while true do end' 0 & sleep 12; redis-cli -e script kill; wait"),
    probes: [sees("type ledger")],
  },
  "restrict-default-user": {
    manual: "ACL: ACL rules",
    isEarly: true,
    run: admin("acl setuser default -replicaof -slaveof -shutdown -monitor\nconfig rewrite"),
    probes: [isRefused("monitor")],
  },
  "memory-full": {
    manual: "Key eviction: Using the maxmemory configuration directive",
    impact: "interrupts",
    run: async (side) => {
      const before = (await side.admin("config get maxmemory")).split("\n")[1];
      await inOrder(admin("config set maxmemory 1"), linger)(side);
      await side.admin(`config set maxmemory ${before}\ndel voucher`);
    },
    probes: [sees("config get maxmemory")],
  },
  "connections-exhausted": {
    manual: "Redis client handling: Maximum Concurrent Connected Clients",
    run: inOrder(
      admin("config set maxclients 150\nconfig rewrite"),
      exhaustConnections(160, "blpop nothing 12"),
    ),
    probes: [sees("config get maxclients")],
  },
};
