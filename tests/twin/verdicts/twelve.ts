/** The services of the whole server's test, each protected as a unit. @module */
import { SERVICES } from "../servers/services/services.ts";
import { adaptService, type UnitService } from "./trial.ts";

export const TWELVE: Readonly<Record<string, UnitService>> = {
  "kea": adaptService(SERVICES["Kea"], {
    unit: "kea-dhcp4-server",
    clients: "busybox",
    isEffortless: true,
    // A lease also names the host that has granted it. In this order, an empty server swaps them.
    read: `for mark in $(ls -t lease.* | cut -d. -f2); do echo $mark
      busybox udhcpc -fnq -i eth0 -s /bin/true -x "0x3d:\\"$mark\\"" 2>&1 | grep -o 'lease of [0-9.]*'; done`,
  }),
  "slapd": adaptService(SERVICES["slapd"], { unit: "slapd", clients: "ldap-utils" }),
  "cups": adaptService(SERVICES["CUPS"], {
    unit: "cups",
    clients: "cups-client",
    byHand: { nodeB: "useradd git", nodeA: "pentad protect cups --waive /home" },
  }),
  "prosody": adaptService(SERVICES["Prosody"], { unit: "prosody", clients: "go-sendxmpp" }),
  "radicale": adaptService(SERVICES["Radicale, bound to the address"], {
    unit: "radicale",
    byHand: {
      nodeA:
        `sed -i "s/^hosts.*/hosts = $SERVER:5232/" /etc/radicale/config; systemctl restart radicale`,
    },
  }),
  "openvpn": adaptService(SERVICES["OpenVPN, with forwarding and NAT"], {
    unit: "openvpn-server@office",
    clients: "openvpn",
    byHand: {
      nodeB: `sysctl net.ipv4.ip_forward=1; nft 'table ip vpn { chain out {
        type nat hook postrouting priority 100; ip saddr 10.8.0.0/24 masquerade; }; }'`,
      nodeA:
        "sed -i 1imultihome /etc/openvpn/server/office.conf; systemctl restart openvpn-server@office",
    },
  }),
  "syncthing": adaptService(SERVICES["Syncthing"], { unit: "syncthing@bob" }),
  "vsftpd": adaptService(SERVICES["vsftpd"], {
    unit: "vsftpd",
    everywhere: "useradd -ms /bin/bash ann; echo ann:secret | chpasswd",
    write: "echo text | curl -sST - ftp://ann:secret@$SERVER/$MARK",
    read: "curl -sSl ftp://ann:secret@$SERVER/",
  }),
  "node-red": adaptService(SERVICES["Node-RED, in /opt"], {
    unit: "node-red",
    everywhere: "cp -r /given/node-red /opt/",
  }),
  "freeradius": adaptService(SERVICES["FreeRADIUS"], {
    unit: "freeradius",
    clients: "freeradius-utils",
  }),
  "rabbitmq": adaptService(SERVICES["RabbitMQ"], {
    unit: "rabbitmq-server",
    clients: "amqp-tools python3-pika",
  }),
  "gitolite": adaptService(SERVICES["gitolite"], { unit: "ssh" }),
};
