/** Debian's services from which ten are drawn, so that nobody picks those that suit the code. @module */
import { Prng } from "../../../mod/base/prng.ts";

const UDP = "tftpd-hpa atftpd snmpd krb5-kdc knot nsd unbound gdnsd coturn rsyslog kamailio";
const PEOPLES_FILES = "proftpd-core pure-ftpd rsync lighttpd minidlna transmission-daemon mpd " +
  "opensmtpd webfs";
const OTHERS = "beanstalkd ngircd inspircd etcd-server squid haproxy varnish tinyproxy influxdb " +
  "nats-server dictd icecast2 nbd-server caddy gearman-job-server prometheus-alertmanager";

/** Returns ten packages that are not `known`: three on UDP, three with people's files, and four others. */
export function drawServices(seed: number, known: readonly string[] = []): string[] {
  const random = new Prng(seed);
  const draw = (pool: string, count: number) => {
    const names = pool.split(" ").filter((name) => !known.includes(name));
    const drawn = new Set<string>();
    while (drawn.size < count) drawn.add(random.pick(names) ?? "");
    return [...drawn];
  };
  return [...draw(UDP, 3), ...draw(PEOPLES_FILES, 3), ...draw(OTHERS, 4)];
}
