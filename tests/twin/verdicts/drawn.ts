/** The ten services that a seed has drawn from the pool, in that order. @module */
import { DRAWN as SERVERS } from "../servers/services/drawn.ts";
import type { UnitService } from "./trial.ts";

export const DRAWN_SEED = 5_434_060;

const SNMP = "-v2c -c secret -Oqv $SERVER 1.3.6.1.2.1.1.6.0";
const MPC = "mpc -h $SERVER";
const TRANSMISSION = "transmission-remote $SERVER -n transmission:transmission";
const AMTOOL = "amtool --alertmanager.url=http://$SERVER:9093";

export const DRAWN: Readonly<Record<string, UnitService>> = {
  "gdnsd": {
    packages: "gdnsd",
    clients: "bind9-dnsutils",
    unit: "gdnsd",
    install: `mkdir -p /etc/gdnsd/zones
      printf '%s\\n' '@ SOA ns root 1 7200 1800 259200 900' '@ NS ns' 'ns A 192.0.2.1' \\
        > /etc/gdnsd/zones/shop.test`,
    write:
      `echo "marks TXT $MARK" | ssh plain 'cat >> /etc/gdnsd/zones/shop.test; gdnsdctl reload-zones'`,
    read: "dig +short +tries=1 @$SERVER marks.shop.test txt > records; sort records",
  },
  "snmpd": {
    packages: "snmpd",
    clients: "snmp",
    unit: "snmpd",
    isEffortless: true,
    install: `sed -i '/^sysLocation/d; s/^agentaddress.*/agentaddress udp:161/' /etc/snmp/snmpd.conf
      echo rwcommunity secret >> /etc/snmp/snmpd.conf`,
    write: `place=$(snmpget ${SNMP}); snmpset ${SNMP} s "$(echo $place | tr -d '"')-$MARK"`,
    read: `snmpget ${SNMP}`,
  },
  "kamailio": {
    packages: "kamailio",
    clients: "sipsak",
    unit: "kamailio",
    install: "sed -i 's/^children=.*/children=1/' /etc/kamailio/kamailio.cfg",
    // As packaged, it keeps registrations only in memory, on any machine.
    read: "sipsak -H client -vs sip:$SERVER > reply; grep '^SIP/2.0 200' reply",
  },
  "transmission-daemon": {
    packages: "transmission-daemon",
    clients: "transmission-cli",
    unit: "transmission-daemon",
    install: `install -do debian-transmission /srv/torrents; systemctl stop transmission-daemon
      sed -i -E 's#("download.dir": ).*#\\1"/srv/torrents",#' /etc/transmission-daemon/settings.json
      ${SERVERS["transmission-daemon"]?.install}`,
    write: `echo $MARK > $MARK.iso; ssh plain "cat > /srv/torrents/$MARK.iso" < $MARK.iso
      transmission-create $MARK.iso; ${TRANSMISSION} -a $MARK.iso.torrent`,
    read: `${TRANSMISSION} -t all --verify >&2
      while ${TRANSMISSION} -l | grep -qi verif; do sleep 0.2; done
      ${TRANSMISSION} -l | grep 100% > complete; grep -o '[a-z]*.iso' complete | sort`,
  },
  "mpd": {
    packages: "mpd",
    clients: "mpc",
    unit: "mpd",
    byHand: {
      nodeA: "pentad protect mpd --data /home/bob/Music",
      nodeB: "chmod 755 /home/bob",
    },
    install:
      `systemctl disable --now mpd.socket; chmod 755 /home/bob; install -do bob /home/bob/Music
      ln -s /home/bob/Music /var/lib/mpd/music/bob
      python3 -c "import wave; w = wave.open('/home/bob/Music/song.wav', 'w')
w.setparams((1, 2, 8000, 0, 'NONE', '')); w.writeframes(bytes(16000)); w.close()"
      sed -i /^bind_to_address/d /etc/mpd.conf
      printf 'audio_output {\\ntype "null"\\nname "none"\\n}\\n' >> /etc/mpd.conf`,
    write: `${MPC} -w update; ${MPC} add bob; ${MPC} save $MARK`,
    read: `${MPC} -qw rescan; ${MPC} listall; ${MPC} lsplaylists | sort`,
  },
  "rsync": {
    packages: "rsync",
    unit: "rsync",
    everywhere: "useradd -m ann",
    install:
      "printf '%s\\n' [ann] path=/home/ann uid=ann gid=ann 'read only=no' > /etc/rsyncd.conf",
    write: "echo $MARK > $MARK.txt; rsync $MARK.txt $SERVER::ann/",
    read: "cd $(mktemp -d); rsync $SERVER::'ann/*.txt' .; cat *",
  },
  "nbd-server": {
    packages: "nbd-server",
    clients: "libnbd-bin",
    unit: "nbd-server",
    install: `mkdir /srv/images; truncate -s 1M /srv/images/disk; chown nbd /srv/images/disk
      printf '%s\\n' [disk] exportname=/srv/images/disk > /etc/nbd-server/conf.d/disk.conf`,
    write: "echo $MARK >> blocks; nbdcopy - nbd://$SERVER/disk < blocks",
    read: "nbdcopy nbd://$SERVER/disk - > image; tr -d '\\0' < image",
  },
  "prometheus-alertmanager": {
    packages: "prometheus-alertmanager",
    clients: "prometheus-alertmanager",
    unit: "prometheus-alertmanager",
    // Without a default route, it finds no address for its own cluster. It saves silences periodically.
    install: `echo 'ARGS="--cluster.listen-address= --data.maintenance-interval=2s"' \\
      >> /etc/default/prometheus-alertmanager`,
    write: `${AMTOOL} silence add -a bob -d 9h -c $MARK alertname=disk
      ssh plain "until grep -qs $MARK /var/lib/prometheus/alertmanager/silences; do sleep 0.5; done"`,
    read: `${AMTOOL} silence query > silences; sort silences`,
  },
  "tinyproxy": {
    packages: "tinyproxy",
    unit: "tinyproxy",
    install: "echo Allow $NET.0/24 >> /etc/tinyproxy/tinyproxy.conf",
    read: "systemctl start nginx; curl -sSfx $SERVER:8888 http://client/",
  },
  "caddy": {
    packages: "caddy",
    unit: "caddy",
    // The packaged configuration serves this directory, which also has a file of the package.
    install: ":",
    write: 'ssh plain "echo $MARK > /usr/share/caddy/$MARK"; echo $MARK >> pages',
    read: "for page in $(cat pages); do curl -sSf $SERVER/$page; done",
  },
};
