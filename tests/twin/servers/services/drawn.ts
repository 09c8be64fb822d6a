/** The ten services that a seed has drawn from the pool, in that order. See `services.ts`. @module */
import type { OfficeService } from "./services.ts";

export const DRAWN_SEED = 81_004_545;
export const DRAWN_CLIENTS = "etcd-client transmission-cli libiscsi-bin sic krb5-user";

const TRANSMISSION = "transmission-remote $SERVER -n transmission:transmission";
const IMAP = "curl -sSku bob:secret imaps://$SERVER";
const KRB5_CONF =
  `printf '%s\\n' [libdefaults] default_realm=OFFICE [realms] 'OFFICE={' kdc=$SERVER } \\
  > /etc/krb5.conf`;

export const DRAWN: Readonly<Record<string, OfficeService>> = {
  "apache2": {
    packages: "apache2",
    install: `echo Listen 8081 > /etc/apache2/ports.conf; install -do www-data /var/www/dav
      printf '%s\\n' 'Alias /dav /var/www/dav' '<Location /dav>' 'Dav On' '</Location>' \\
        > /etc/apache2/conf-enabled/dav.conf
      a2enmod dav_fs; systemctl restart apache2`,
    write: "echo $MARK | curl -sSfT - $SERVER:8081/dav/$MARK; echo $MARK >> documents",
    read: "for name in $(cat documents); do curl -sSf $SERVER:8081/dav/$name; done",
  },
  "etcd-server": {
    packages: "etcd-server",
    install:
      `printf "ETCD_%s_CLIENT_URLS=http://$SERVER:2379\\n" LISTEN ADVERTISE >> /etc/default/etcd
      systemctl restart etcd`,
    write: "etcdctl --endpoints $SERVER:2379 put /$MARK $MARK",
    read: "etcdctl --endpoints $SERVER:2379 get --prefix / --print-value-only",
  },
  "transmission-daemon": {
    packages: "transmission-daemon",
    install: `systemctl stop transmission-daemon
      sed -i -E 's/("(rpc.whitelist|dht|lpd|port.forwarding).enabled": )true/\\1false/' \\
        /etc/transmission-daemon/settings.json
      systemctl start transmission-daemon`,
    write:
      `echo $MARK > $MARK.iso; transmission-create $MARK.iso; ${TRANSMISSION} -a $MARK.iso.torrent`,
    read: `${TRANSMISSION} -t all -i > torrents; grep Magnet torrents > magnets; sort magnets`,
  },
  "tgt": {
    packages: "tgt",
    install: "mkdir /srv/luns",
    write: `ssh plain "head -c 1M /dev/urandom > /srv/luns/$MARK
        printf '%s\\n' '<target iqn.2020-01.test:$MARK>' 'backing-store /srv/luns/$MARK' '</target>' \\
          > /etc/tgt/conf.d/$MARK.conf; tgt-admin --execute"; echo $MARK >> luns`,
    read:
      "for lun in $(cat luns); do echo $lun; iscsi-md5sum iscsi://$SERVER/iqn.2020-01.test:$lun/1; done",
  },
  "ngircd": {
    packages: "ngircd",
    install: "sed -i 's/;DNS = yes/DNS = no/' /etc/ngircd/ngircd.conf; systemctl restart ngircd",
    write: `printf '[Channel]\\nName = #%s\\n' $MARK |
      ssh plain 'cat >> /etc/ngircd/ngircd.conf; systemctl restart ngircd'`,
    read: `: > irc; await() { until grep -q "< $1 " irc; do sleep 0.2; done; }
      { await 376; echo :LIST; await 323; } | sic -h $SERVER -n bob$$ > irc || :
      grep '< 322 ' irc | grep -o '#[a-z]*' | sort`,
  },
  "opensmtpd": {
    packages: "opensmtpd",
    install:
      `printf '%s\\n' 'listen on eth0 inet4' 'action home maildir' 'match from any for local action home' \\
      > /etc/smtpd.conf; systemctl restart opensmtpd`,
    write: `printf 'Subject: %s\\r\\n\\r\\ntext\\r\\n' $MARK |
        curl -sST - smtp://$SERVER/client --mail-from ann@client --mail-rcpt bob@localhost
      ssh plain "until grep -rqs $MARK ~bob/Maildir/new; do sleep 0.2; done"`,
    read: "curl -sSX NOOP smtp://$SERVER; ssh plain 'grep -h Subject ~bob/Maildir/new/*'",
  },
  "squid": {
    packages: "squid",
    install: `printf '%s\\n' 'http_access allow localnet' 'cache_dir ufs /var/spool/squid 10 2 2' \\
      'shutdown_lifetime 1 second' > /etc/squid/conf.d/office.conf; systemctl restart squid`,
    // The page is deleted, so only the cache has it.
    write: `page=/var/www/html/$MARK; ssh plain "echo $MARK > $page; touch -d 2020-02-02 $page"
      curl -sSfx $SERVER:3128 $SERVER/$MARK; ssh plain rm $page; echo $MARK >> pages`,
    read: `for page in $(cat pages); do
      curl -sSfx $SERVER:3128 -H Cache-Control:only-if-cached $SERVER/$page; done`,
  },
  "rsyslog": {
    packages: "rsyslog",
    install:
      `printf '%s\\n' 'module(load="imudp")' 'input(type="imudp" port="514")' 'local5.* /var/log/lan' \\
      > /etc/rsyslog.d/lan.conf; systemctl restart rsyslog`,
    write: "logger -dn $SERVER -p local5.info $MARK; ssh plain grep $MARK /var/log/lan",
    read: "ssh plain cat /var/log/lan",
  },
  "dovecot-imapd": {
    packages: "dovecot-imapd",
    install: ":",
    write: `printf 'Subject: %s\\r\\n\\r\\ntext\\r\\n' $MARK > letter; ${IMAP} -X 'CREATE '$MARK
      ${IMAP}/$MARK -T letter; echo $MARK >> folders`,
    read: `for folder in $(cat folders); do ${IMAP}/$folder';UID=1'; done`,
  },
  "krb5-kdc": {
    packages: "krb5-kdc krb5-admin-server",
    install: `${KRB5_CONF}; kdb5_util create -s -P secret; touch /etc/krb5kdc/kadm5.acl
      systemctl reset-failed 'krb5-*'; systemctl restart krb5-kdc krb5-admin-server`,
    write: "ssh plain kadmin.local addprinc -pw secret $MARK; echo $MARK >> principals",
    read: `${KRB5_CONF}
      for name in $(cat principals); do echo secret | kinit $name >&2; klist | grep Default; done`,
  },
};
