/** Debian's services from which ten are drawn, so that nobody picks those that suit the code. @module */
import { Prng } from "../../../../mod/base/prng.ts";

const POOL = [
  // These answer over UDP.
  "bind9 knot unbound tftpd-hpa snmpd krb5-kdc coturn rsyslog",
  // These carry mail and messages.
  "postfix dovecot-imapd opensmtpd mosquitto ngircd beanstalkd",
  // These keep people's files.
  "samba proftpd-core apache2 subversion transmission-daemon",
  // These have hardened units, or ask for limits.
  "memcached varnish squid haproxy etcd-server pdns-server",
  // These are close to the kernel.
  "chrony fail2ban strongswan-swanctl bird2 keepalived tinc podman tgt nbd-server",
].flatMap((line) => line.split(" "));

/** Returns the names of ten packages. */
export function drawServices(seed: number): string[] {
  const random = new Prng(seed);
  const drawn = new Set<string>();
  while (drawn.size < 10) drawn.add(random.pick(POOL) ?? "");
  return [...drawn];
}
