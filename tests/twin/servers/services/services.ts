/**
 * Services that keep their state in places that no list foresees, each with its real client.
 * Scripts get the server's address as $SERVER, and its first three numbers as $NET.
 *
 * @module
 */

export interface OfficeService {
  /** Debian's packages, separated by spaces. */
  readonly packages: string;
  /** Runs on the server, which has the user `bob` with the password `secret`. */
  readonly install: string;
  /** Runs on the client, and stores the word $MARK. */
  readonly write?: string;
  /** Runs on the client. It prints each word that was stored, and nothing that changes by itself. */
  readonly read: string;
}

const NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
const LDAP = "-x -H ldap://$SERVER -D cn=admin,dc=nodomain -w secret";
const AMQP = "amqp://app:secret@$SERVER";
const PUBLISH = `import pika
channel = pika.BlockingConnection(pika.URLParameters('${AMQP}')).channel()
channel.confirm_delivery()
channel.basic_publish('', '$MARK', '$MARK', pika.BasicProperties(delivery_mode=2))`;
const SYNCTHING = "curl -sf -H X-API-Key:key $SERVER:8384/rest/db";

export const SERVICES: Readonly<Record<string, OfficeService>> = {
  "Kea": {
    packages: "kea-dhcp4-server busybox",
    install: `cat > /etc/kea/kea-dhcp4.conf <<END
      {"Dhcp4": {"interfaces-config": {"interfaces": ["eth0"]}, "lease-database": {"type": "memfile"},
        "subnet4": [{"id": 1, "subnet": "$NET.0/24", "pools": [{"pool": "$NET.60-$NET.90"}]}]}}\nEND
      systemctl enable --now kea-dhcp4-server`,
    write:
      `busybox udhcpc -fnq -i eth0 -s /bin/true -x "0x3d:\\"$MARK\\"" 2>&1 | grep obtained > lease.$MARK`,
    read: `for file in $(ls -t lease.*); do mark=\${file#*.}
      busybox udhcpc -fnq -i eth0 -s /bin/true -x "0x3d:\\"$mark\\"" 2>&1 | grep -oF "$(cut -d, -f1 $file)"
      echo $mark; done`,
  },
  "slapd": {
    packages: "slapd ldap-utils",
    install: `printf 'slapd slapd/%s\\n' 'password1 password secret' 'password2 password secret' \\
        'domain string nodomain' | debconf-set-selections
      dpkg-reconfigure slapd; systemctl enable --now slapd`,
    write:
      `printf 'dn: ou=%s,dc=nodomain\\nobjectClass: organizationalUnit\\n' $MARK | ldapadd ${LDAP}`,
    read: `ldapsearch ${LDAP} -LLL -b dc=nodomain entryUUID`,
  },
  "CUPS": {
    packages: "cups-daemon cups-client",
    install: `sed -i 's/^Listen localhost:631/Port 631/; s/^<Location \\/>/&\\nAllow all/
        s/JobPrivateValues default/JobPrivateValues none/; s/^IdleExitTimeout.*/IdleExitTimeout 0/' /etc/cups/cupsd.conf
      echo DirtyCleanInterval 0 >> /etc/cups/cupsd.conf
      systemctl enable --now cups; lpadmin -p desk -v file:///dev/null; cupsaccept desk`,
    write: "echo text | lp -h $SERVER -U $MARK -d desk",
    read: "lpstat -h $SERVER -o",
  },
  "Prosody": {
    packages: "prosody go-sendxmpp",
    install: `cd /etc/prosody/certs
      openssl req -x509 ${NEW_KEY} -subj /CN=localhost -addext subjectAltName=DNS:localhost \\
        -keyout localhost.key -out localhost.crt; chown prosody localhost.*
      prosodyctl register bob localhost secret; systemctl enable --now prosody`,
    write: "ssh plain prosodyctl register $MARK localhost secret; echo $MARK >> accounts",
    read: `for user in $(cat accounts); do
      echo hello | go-sendxmpp -n -j $SERVER:5222 -u $user@localhost -p secret bob@localhost >&2
      echo $user logs in; done`,
  },
  "Radicale, bound to the address": {
    packages: "radicale",
    install:
      `printf '[server]\\nhosts = %s:5232\\n[auth]\\ntype = none\\n' $SERVER > /etc/radicale/config
      install -d -o radicale /var/lib/radicale/collections; chown -R radicale: /var/lib/radicale
      systemctl enable --now radicale`,
    write: "curl -sfu bob:x -X MKCALENDAR $SERVER:5232/bob/$MARK/",
    read:
      "curl -sfu bob:x -X PROPFIND -H Depth:1 $SERVER:5232/bob/ > found; grep -oE '/bob/[a-z]+/' found | sort -u",
  },
  "OpenVPN, with forwarding and NAT": {
    packages: "openvpn",
    install: `cd /etc/openvpn/server
      openssl req -x509 ${NEW_KEY} -subj /CN=ca -keyout ca.key -out ca.crt
      for name in server client; do
        openssl req -x509 ${NEW_KEY} -subj /CN=$name -CA ca.crt -CAkey ca.key -keyout $name.key -out $name.crt
      done
      cp ca.crt client.* /given/
      sed 's/^dh .*/dh none/' /usr/share/doc/openvpn/examples/sample-config-files/server.conf > office.conf
      echo net.ipv4.ip_forward=1 > /etc/sysctl.d/vpn.conf; sysctl -p /etc/sysctl.d/vpn.conf
      echo 'table ip vpn { chain out { type nat hook postrouting priority 100;
        ip saddr 10.8.0.0/24 masquerade; }; }' >> /etc/nftables.conf
      systemctl unmask systemd-sysctl; systemctl enable --now nftables openvpn-server@office`,
    // A node's second address has no route into the tunnel, so its answer needs the NAT.
    read: `cd /given; openvpn --client --dev vpn$$ --dev-type tun --nobind --remote $SERVER \\
        --ca ca.crt --cert client.crt --key client.key --route $NET.100 255.255.255.252 >&2 &
      trap "kill $!; wait" EXIT
      until ip route get $NET.101 | grep -q vpn$$; do sleep 0.3; done
      { ping -c1 -w3 $NET.101 || ping -c1 -w3 $NET.102; } | grep -o '1 received'`,
  },
  "vsftpd": {
    packages: "vsftpd",
    install:
      "sed -i s/^#write_enable/write_enable/ /etc/vsftpd.conf; systemctl enable --now vsftpd",
    write: "echo text | curl -sST - ftp://bob:secret@$SERVER/$MARK",
    read: "curl -sSl ftp://bob:secret@$SERVER/",
  },
  "Syncthing": {
    packages: "syncthing",
    install: `runuser -l bob -c 'syncthing generate; mkdir -p Sync/.stfolder'
      sed -i -E 's#<((global|local)Announce|relays|nat|crashReporting)Enabled>true#<\\1Enabled>false#
        s#127.0.0.1:8384#0.0.0.0:8384#; s#<apikey>.*<#<apikey>key<#' ~bob/.local/state/syncthing/config.xml
      systemctl enable --now syncthing@bob`,
    write: "ssh plain runuser -u bob touch /home/bob/Sync/$MARK",
    read:
      `${SYNCTHING}/scan?folder=default -X POST; ${SYNCTHING}/browse?folder=default | grep name`,
  },
  "Node-RED, in /opt": {
    packages: "nodejs",
    install: `cp -r /given/node-red /opt/; useradd -rmd /var/lib/node-red nodered
      printf '%s\\n' [Service] User=nodered ExecStart=/opt/node-red/node_modules/.bin/node-red \\
        [Install] WantedBy=multi-user.target > /etc/systemd/system/node-red.service
      systemctl enable --now node-red`,
    write: `curl -sf --json '{"label": "'$MARK'", "nodes": []}' $SERVER:1880/flow`,
    read: "curl -sf $SERVER:1880/flows",
  },
  "FreeRADIUS": {
    packages: "freeradius freeradius-utils",
    install:
      `printf 'client lan {\\nipaddr = %s.0/24\\nsecret = secret\\n}\\n' $NET >> /etc/freeradius/3.0/clients.conf
      sed -i '1i bob Cleartext-Password := "secret"' /etc/freeradius/3.0/mods-config/files/authorize
      systemctl enable --now freeradius`,
    write:
      "echo User-Name=bob,Acct-Status-Type=Start,Acct-Session-Id=$MARK | radclient $SERVER acct secret",
    read:
      `echo User-Name=bob,User-Password=secret | radclient $SERVER auth secret | grep -o 'Received Access-Accept'
      ssh plain 'grep -h Acct-Session-Id /var/log/freeradius/radacct/*/*'`,
  },
  "RabbitMQ": {
    packages: "rabbitmq-server amqp-tools python3-pika",
    install: `systemctl enable --now rabbitmq-server
      rabbitmqctl add_user app secret; rabbitmqctl set_permissions app '.*' '.*' '.*'`,
    // amqp-publish asks for no confirmation, so its message may stay in the broker's memory.
    write: `amqp-declare-queue -u ${AMQP} -dq $MARK; python3 -c "${PUBLISH}"; echo $MARK >> queues`,
    // A consumer that fails leaves the message in its queue.
    read:
      `for queue in $(cat queues); do amqp-consume -u ${AMQP} -q $queue -c 1 -- sh -c 'cat; echo; exit 1'; done`,
  },
  "gitolite": {
    packages: "gitolite3",
    install: `useradd -m git; tail -n 1 /given/keys > /tmp/admin.pub
      runuser -l git -c 'gitolite setup -pk /tmp/admin.pub'`,
    write:
      `git init -q work; cd work; git -c user.name=Bob -c user.email=bob@plain commit --allow-empty -m $MARK
      git push git@plain:testing HEAD:refs/heads/$MARK`,
    read: "git ls-remote git@plain:testing",
  },
  "MariaDB, in another time zone": {
    packages: "mariadb-server",
    install:
      `sed -i /^bind-address/d /etc/mysql/mariadb.conf.d/50-server.cnf; systemctl enable --now mariadb
      mariadb -e "create database shop; create table shop.marks (mark text);
        grant all on shop.* to bob identified by 'secret'"`,
    write: `mariadb -h $SERVER -ubob -psecret shop -e "insert into marks values ('$MARK')"`,
    read: `mariadb -h $SERVER -ubob -psecret shop -Ne 'select mark, from_unixtime(86400) from marks
      where hour(from_unixtime(86400)) = 19'`,
  },
  "a user's crontab": {
    packages: "cron",
    install: "echo '* * * * * whoami > /dev/shm/cron-ran' | crontab -u bob -",
    read: "ssh plain find /dev/shm/cron-ran -user bob -mmin -1.2 | grep ran",
  },
  "mounts, kernel settings and file capabilities": {
    packages: "",
    // The bed's /proc/sys is read-only, so the settings of the machine's own IPC namespace get a mount.
    install: `mkdir /srv/files /srv/export /srv/scratch
      printf '%s\\n' '/srv/files /srv/export none bind' 'tmpfs /srv/scratch tmpfs size=7M,uid=33' \\
        'tmpfs /dev/shm tmpfs size=77M' >> /etc/fstab; mount -a; mount -o remount /dev/shm
      path=/proc/sys/kernel/msgmax; mount --bind $path $path; mount -o remount,bind,rw $path
      printf '%s\\n' kernel.msgmax=9999 vm.max_map_count=262144 > /etc/sysctl.d/tuning.conf; echo 9999 > $path
      echo nf_nat_ftp > /etc/modules-load.d/ftp.conf
      cp /bin/ls /usr/local/bin/peek; setcap cap_dac_read_search+ep /usr/local/bin/peek; chmod 700 /srv/files
      echo 'server { listen 51820; }' > /etc/nginx/conf.d/high.conf; systemctl reload nginx`,
    write: "ssh plain touch /srv/export/$MARK",
    read: `ssh plain 'runuser -u bob peek /srv/files; sysctl kernel.msgmax; stat -c %U /srv/scratch
      df -h --output=target,size /dev/shm /srv/scratch'`,
  },
  "Docker Compose": {
    packages: "docker.io docker-cli docker-compose busybox",
    // The second layer replaces a directory, so the image has an opaque one.
    install: `echo '{"ip-forward": false}' | install -Dm 644 /dev/stdin /etc/docker/daemon.json
      systemctl enable --now docker; mkdir /srv/shop; cd /srv/shop
      tar -ch /bin/busybox /etc/skel $(ldd /bin/busybox | grep -o '/[^ ]*') | docker import - base
      docker run --name build base busybox sh -c 'busybox rm -r /etc/skel; busybox mkdir /etc/skel'
      docker commit build shop
      echo '{services: {web: {image: shop, restart: always, init: true, ports: ["8080:80"], volumes: ["data:/data"],
        command: "busybox httpd -f -h /"}}, volumes: {data: {}}}' > compose.yaml
      docker compose up -d`,
    write: "echo $MARK | ssh plain docker exec -i shop-web-1 busybox tee -a /data/marks",
    read:
      `curl -s $SERVER:8080/etc/skel/.profile | grep -om 1 '404 Not Found'; curl -sf $SERVER:8080/data/marks`,
  },
};
