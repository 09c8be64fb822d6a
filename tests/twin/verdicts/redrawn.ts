/** The ten services that a second seed has drawn from the rest of the pool, in that order. @module */
import { DRAWN as SERVERS } from "../servers/services/drawn.ts";
import { adaptService, type UnitService } from "./trial.ts";

export const REDRAWN_SEED = 46_101_755;

const DIG = "dig +short +tries=1 @$SERVER marks.shop.test txt";
const BIND_TFTP = `sed -i "/^TFTP_ADDRESS/s/=.*/=$SERVER:69/" /etc/default/tftpd-hpa`;

export const REDRAWN: Readonly<Record<string, UnitService>> = {
  "krb5-kdc": adaptService(SERVERS["krb5-kdc"], {
    unit: "krb5-kdc krb5-admin-server",
    clients: "krb5-user",
  }),
  "nsd": {
    packages: "nsd",
    clients: "bind9-dnsutils",
    unit: "nsd",
    install: `cd /etc/nsd; echo zone: name: shop.test zonefile: shop.zone > nsd.conf.d/shop.conf
      printf '%s\\n' '@ 60 SOA ns root 1 7200 1800 259200 900' '@ 60 NS ns' 'ns 60 A 192.0.2.1' > shop.zone`,
    byHand: {
      nodeA:
        "echo server: ip-address: $SERVER > /etc/nsd/nsd.conf.d/address.conf; systemctl restart nsd",
    },
    write: `echo "marks 60 TXT $MARK" | ssh plain 'cat >> /etc/nsd/shop.zone; systemctl reload nsd'
      until ${DIG} | grep $MARK; do sleep 0.5; done`,
    read: `${DIG} > records; sort -u records`,
  },
  "tftpd-hpa": {
    packages: "tftpd-hpa",
    unit: "tftpd-hpa",
    install: "sed -i 's/--secure/& --create/' /etc/default/tftpd-hpa; chown tftp /srv/tftp",
    byHand: { nodeA: `${BIND_TFTP}; systemctl restart tftpd-hpa`, nodeB: BIND_TFTP },
    write: "echo $MARK > boot; curl -sST boot tftp://$SERVER/$MARK; echo $MARK >> boots",
    read: "for name in $(cat boots); do curl -sS tftp://$SERVER/$name; done",
  },
  "lighttpd": {
    packages: "lighttpd",
    unit: "lighttpd",
    byHand: {
      nodeA: "pentad protect lighttpd --data /home/bob/public_html",
      nodeB: "chmod 711 /home/bob",
    },
    install: `ln -s ../conf-available/10-userdir.conf /etc/lighttpd/conf-enabled/
      chmod 711 /home/bob; install -do bob /home/bob/public_html`,
    write: 'ssh plain "echo $MARK > /home/bob/public_html/$MARK"; echo $MARK >> pages',
    read: "for page in $(cat pages); do curl -sSf $SERVER/~bob/$page; done",
  },
  "opensmtpd": adaptService(SERVERS["opensmtpd"], {
    unit: "opensmtpd",
  }),
  "proftpd-core": {
    packages: "proftpd-core",
    unit: "proftpd",
    everywhere: "useradd -ms /bin/bash ann; echo ann:secret | chpasswd",
    install: "echo 'DefaultRoot ~' > /etc/proftpd/conf.d/homes.conf",
    write: "echo text | curl -sST - ftp://ann:secret@$SERVER/$MARK",
    read: "curl -sSl ftp://ann:secret@$SERVER/ > uploads; sort uploads",
  },
  "gearman-job-server": {
    packages: "gearman-job-server",
    clients: "gearman-tools",
    unit: "gearman-job-server",
    install: `install -do gearman /var/lib/gearman
      sed -i 's#--listen=localhost#-q libsqlite3 --libsqlite3-db=/var/lib/gearman/queue#' \\
        /etc/default/gearman-job-server`,
    write: "gearman -h $SERVER -b -f $MARK work",
    read: "gearadmin -h $SERVER --status > jobs; sort jobs",
  },
  "haproxy": {
    packages: "haproxy",
    unit: "haproxy",
    install: `echo $(getent hosts client | cut -d' ' -f1) web.lan >> /etc/hosts
      printf '%s\\n' 'listen web' 'bind :8080' 'server one web.lan:80' >> /etc/haproxy/haproxy.cfg`,
    read: "systemctl start nginx; curl -sSf $SERVER:8080",
  },
  "dictd": {
    packages: "dictd dict-devil",
    clients: "dict",
    unit: "dictd",
    install:
      "sed -i '/^ *listen_to/d; s/allow localhost/allow */' /etc/dictd/dictd.conf; systemctl restart dictd",
    read: "dict -h $SERVER -d devil patience",
  },
  "inspircd": {
    packages: "inspircd",
    clients: "sic",
    unit: "inspircd",
    install: `sed -i 's/address="127.0.0.1"/address=""/' /etc/inspircd/inspircd.conf`,
    write:
      "echo $MARK | ssh plain 'cat >> /etc/inspircd/inspircd.motd; systemctl restart inspircd'",
    read:
      `: > irc; until grep -q '< 376 ' irc; do sleep 0.2; done | sic -h $SERVER -n bob$$ > irc || :
      grep '< 372 ' irc | grep -owE 'early|late'`,
  },
};
