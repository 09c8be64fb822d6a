/** Servers that pentad knows nothing about, each set up as its own manual says. @module */

/** Scripts find the server's address in $SERVER, and `pair` or `plain` in $SIDE. */
export interface Program {
  readonly name: string;
  /** The server and its client. */
  readonly packages: string;
  /** What follows `pentad protect`. */
  readonly words: string;
  readonly units: string;
  /** Runs on the plain server and the first node, before the units start. */
  readonly setUp: string;
  /** Runs on the standby too, as the refusals of `protect` would ask for. */
  readonly everywhere?: string;
  /** A client changes something, once the service is protected. */
  readonly write: string;
  readonly read: string;
  /** A reading that fails alike on both sides must not pass. */
  readonly shows: RegExp;
}

const SAMBA = "smbclient //$SERVER/office -U alice%secret -c";
const KEY = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0";
const NOTES = `import http.server, sqlite3
db = sqlite3.connect("notes.db", isolation_level=None)
db.execute("create table if not exists notes (text)")
class Notes(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path != "/": db.execute("insert into notes values (?)", [self.path])
        self.send_response(200); self.end_headers()
        self.wfile.write(repr(db.execute("select * from notes").fetchall()).encode())
http.server.HTTPServer(("", 8000), Notes).serve_forever()`;
const SHOP = `<?php $db = new mysqli("localhost", "shop", "secret", "shop"); session_start();
if (isset($_GET["buy"])) { $db->query("insert into orders values (7)"); $_SESSION["cart"] = "full"; }
echo $db->query("select sum(n) from orders")->fetch_row()[0], " ", $_SESSION["cart"];`;

/** The same person on all hosts. */
export const ALICE =
  `useradd --create-home --uid 1500 -p "$(openssl passwd -6 -salt a secret)" alice`;

export const PROGRAMS: readonly Program[] = [
  {
    name: "smbd",
    packages: "samba smbclient",
    words: "smbd",
    units: "smbd nmbd",
    setUp: `install -d -o alice '/srv/our office'
      printf '[office]\\n  path = /srv/our office\\n  read only = no\\n' >> /etc/samba/smb.conf
      printf 'secret\\nsecret\\n' | smbpasswd -s -a alice`,
    write: `echo minutes | ${SAMBA} 'put - minutes.txt'`,
    read: `${SAMBA} 'get minutes.txt -'`,
    shows: /minutes/,
  },
  {
    name: "named",
    packages: "bind9 bind9-dnsutils",
    words: "bind9",
    units: "named",
    setUp: `printf '$TTL 60\\n@ SOA ns root 1 60 60 60 60\\n@ NS ns\\nns A 192.0.2.1\\n' |
        install -o bind -m 644 /dev/stdin /var/lib/bind/db.shop
      echo 'key ddns { algorithm hmac-sha256; secret "${KEY}"; };
        zone "shop.test" { type primary; file "/var/lib/bind/db.shop"; allow-update { key ddns; }; };' \\
        >> /etc/bind/named.conf.local`,
    write:
      `printf 'server %s\\nzone shop.test\\nadd till.shop.test 60 A 192.0.2.7\\nsend\\n' $SERVER |
      nsupdate -y hmac-sha256:ddns:${KEY}`,
    read: "dig +short @$SERVER till.shop.test",
    shows: /192\.0\.2\.7/,
  },
  {
    name: "mosquitto",
    packages: "mosquitto mosquitto-clients",
    words: "mosquitto",
    units: "mosquitto",
    setUp: `printf '%s\\n' 'listener 1883' 'allow_anonymous true' 'autosave_interval 1' \\
      'autosave_on_changes true' > /etc/mosquitto/conf.d/shop.conf`,
    write: "mosquitto_pub -h $SERVER -q 1 -r -t door -m closed",
    read: "mosquitto_sub -h $SERVER -t door -C 1 -W 5",
    shows: /closed/,
  },
  {
    name: "mail",
    packages: "postfix dovecot-imapd",
    words: "postfix dovecot --name mail",
    units: "postfix dovecot",
    everywhere: "newaliases",
    setUp: `postconf mydestination=shop.test myorigin=shop.test
      postconf myhostname=mail.shop.test smtpd_peername_lookup=no
      install -d -o alice -g alice /home/alice/mail`,
    write: `printf 'Subject: order\\r\\n\\r\\nseven pens\\r\\n' |
      curl -sS smtp://$SERVER --mail-from bob@example.org --mail-rcpt alice@shop.test -T -`,
    read: `curl -sSk -u alice:secret "imaps://$SERVER/INBOX;MAILINDEX=1;SECTION=TEXT"`,
    shows: /seven pens/,
  },
  {
    name: "dnsmasq",
    packages: "dnsmasq busybox",
    words: "dnsmasq",
    units: "dnsmasq",
    setUp: `printf '%s\\n' port=5353 no-ping dhcp-range=\${SERVER%.*}.150,\${SERVER%.*}.150 \\
      dhcp-vendorclass=set:ours,$SIDE 'dhcp-ignore=tag:!ours' > /etc/dnsmasq.d/shop.conf`,
    write: "busybox udhcpc -i eth0 -qnf -s /bin/true -V $SIDE -x hostname:till",
    read: "dig +short -p 5353 @$SERVER till",
    shows: /\.150/,
  },
  {
    name: "prometheus",
    packages: "prometheus",
    words: "prometheus",
    units: "prometheus",
    setUp:
      "sed -i -E 's/(scrape_(interval|timeout): +)[0-9]+s/\\11s/' /etc/prometheus/prometheus.yml",
    write: `until curl -s $SERVER:9090/api/v1/query?query=up | grep -q '"1"'; do sleep 1; done
      echo $(($(date +%s) + 1)) > /root/$SIDE.time`,
    read: `curl -sSf $SERVER:9090/api/v1/query -d 'query=max(up)' -d time=$(cat /root/$SIDE.time) |
      grep -o '"1"'`,
    shows: /"1"/,
  },
  {
    name: "shop",
    packages: "apache2 php8.4-fpm php8.4-mysql",
    words: "apache2 php8.4-fpm mariadb --name shop",
    units: "mariadb php8.4-fpm apache2",
    setUp: `a2enmod -q proxy_fcgi setenvif; a2enconf -q php8.4-fpm
      echo '${SHOP}' > /var/www/html/shop.php; systemctl start mariadb
      mariadb -e "create database shop; create table shop.orders (n int);
        grant all on shop.* to shop@localhost identified by 'secret'"`,
    write: "curl -sSf -c /root/$SIDE.jar $SERVER/shop.php?buy",
    read: "curl -sSf -b /root/$SIDE.jar $SERVER/shop.php",
    shows: /^7 full$/,
  },
  {
    name: "valkey-server",
    packages: "valkey-server",
    words: "valkey-server",
    units: "valkey-server",
    setUp: `printf '%s\\n' 'bind *' 'requirepass secret' 'appendonly yes' 'appendfsync always' \\
      >> /etc/valkey/valkey.conf`,
    write: "valkey-cli -e -h $SERVER -a secret set cart full",
    read: "valkey-cli -h $SERVER -a secret get cart",
    shows: /full/,
  },
  {
    // A generator reads the list of clusters from /etc, and the standby has only the package's own.
    name: "ledger",
    packages: "",
    words: "postgresql --disk --name ledger",
    units: "postgresql",
    setUp: `pg_dropcluster 17 main; pg_createcluster -o 'listen_addresses=*' 17 ledger
      echo 'host all all samenet trust' >> /etc/postgresql/17/ledger/pg_hba.conf`,
    write: "psql -h $SERVER -U postgres -c 'create table sums as select 77'",
    read: "psql -h $SERVER -U postgres -Atc 'table sums'",
    shows: /77/,
  },
  {
    name: "notes",
    packages: "",
    words: "notes",
    units: "notes",
    everywhere: `useradd --system --uid 900 --no-user-group notes
      printf '%s\\n' [Service] User=notes WorkingDirectory=/opt/notes 'ExecStart=/usr/bin/python3 notes.py' \\
        [Install] WantedBy=multi-user.target > /etc/systemd/system/notes.service`,
    setUp: `install -d -o notes /opt/notes; echo '${NOTES}' > /opt/notes/notes.py`,
    write: "curl -sSf $SERVER:8000/milk",
    read: "curl -sSf $SERVER:8000/",
    shows: /milk/,
  },
];

/** All tests use the same list, and so the same root. */
export const PACKAGES = [...PROGRAMS.map((each) => each.packages), "openssh-server"].join(" ");
