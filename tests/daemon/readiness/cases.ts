/**
 * Resources of every kind, each with a way to spoil its standby or, for a control, without one.
 *
 * @module
 */
import { IMAGE } from "../../support/container_engine.ts";

/** One resource. Its scripts are for sh(1). */
export interface Case {
  readonly id: string;
  /** The lines of its section; null if another command adds it. */
  readonly properties: readonly string[] | null;
  /** Runs on both hosts before it is added. */
  readonly install?: string;
  /** Succeeds on a host where the service really runs, whatever pentad says. */
  readonly runs: string;
  /** Runs on the standby, and the `cause` that the verdict must then give, at first or later. */
  readonly spoil?: readonly [script: string, cause: string, laterCause?: string];
  /** Set if the standby is spoiled before the resource is added. */
  readonly isSpoiledEarly?: true;
  /** The resources that start before it in its group. */
  readonly after?: readonly string[];
  /** The definition of a guest. */
  readonly guest?: string;
}

/** Every service notes in /run/up that its own code has begun to run. */
export const COMMON = `
mkdir -p /run/up /opt/bin /srv/store /usr/lib/ocf/resource.d/test /dev/net /usr/share/OVMF
chmod 1777 /run/up
mknod /dev/net/tun c 10 200
service() { printf '#!%s\\ntouch /run/up/%s\\nexec sleep infinity\\n' "\${3:-/bin/sh}" "$2" > "$1"; chmod +x "$1"; }
link() { ip link add "$1" type veth peer name "$1-peer"; ip link set "$1" up; ip link set "$1-peer" up; }
service /opt/bin/spare spare
`;

const UNITS = "/etc/systemd/system";
const AGENTS = "/usr/lib/ocf/resource.d/test";

function up(name: string): string {
  return `test -e /run/up/${name}`;
}

function command(name: string, parts: Partial<Case> = {}): Case {
  const install = `service /opt/bin/${name} ${name}`;
  const properties = [`command /opt/bin/${name}`];
  return { id: `exec:${name}`, properties, install, runs: up(name), ...parts };
}

const COMMANDS: readonly Case[] = [
  command("plain"),
  command("inline", { properties: ["command sh -c 'touch /run/up/inline; exec sleep infinity'"] }),
  command("removed", { spoil: ["rm /opt/bin/removed", "program-missing"] }),
  command("mode", { spoil: ["chmod -x /opt/bin/mode", "program-not-executable"] }),
  command("empty", { spoil: [": > /opt/bin/empty", "program-not-executable"] }),
  command("noexec", {
    spoil: [
      "mount --bind /opt/bin/noexec /opt/bin/noexec && mount -o remount,bind,noexec /opt/bin/noexec",
      "program-not-executable",
    ],
  }),
  command("crlf", { spoil: ["sed -i 's/$/\\r/' /opt/bin/crlf", "interpreter-missing"] }),
  command("shell", {
    install: "cp /bin/sh /opt/bin/own-sh; service /opt/bin/shell shell /opt/bin/own-sh",
    spoil: ["rm /opt/bin/own-sh", "interpreter-missing"],
  }),
  command("shell-by-env", {
    install: "cp /bin/sh /usr/local/bin/env-sh; " +
      "service /opt/bin/shell-by-env shell-by-env '/usr/bin/env env-sh'",
    spoil: ["rm /usr/local/bin/env-sh", "interpreter-missing"],
  }),
  command("script", {
    properties: ["command /bin/sh /opt/bin/script"],
    spoil: ["rm /opt/bin/script", "file-missing"],
  }),
  command("behind-env", {
    properties: ["command env MODE=live /opt/bin/behind-env"],
    spoil: ["rm /opt/bin/behind-env", "program-missing"],
  }),
  command("in-path", {
    properties: ["command in-path"],
    install: "service /usr/local/bin/in-path in-path",
    spoil: ["mv /usr/local/bin/in-path /opt/bin/", "program-missing"],
  }),
  command("link", {
    install: "service /opt/bin/link-1.0 link; ln -s link-1.0 /opt/bin/link",
    spoil: ["mv /opt/bin/link-1.0 /opt/bin/link-1.1", "program-missing"],
  }),
  command("cleanup", {
    properties: ["command /opt/bin/cleanup", "cleanup /opt/bin/tidy"],
    install: "service /opt/bin/cleanup cleanup; cp /bin/true /opt/bin/tidy",
    spoil: ["rm /opt/bin/tidy", "program-missing"],
  }),
];

/** `lines` are added to the unit file's section Service; `more` prepares what they name. */
function unit(name: string, spoil?: Case["spoil"], lines = "", more = ":"): Case {
  const text = `[Service]\nExecStart=/opt/bin/${name}\n${lines}\n[Install]\nWantedBy=basic.target`;
  return {
    id: `systemd:${name}`,
    // Some of these units fail only after systemd has called them started.
    properties: spoil === undefined ? [] : ["monitor_interval 4"],
    install: `${more}; service /opt/bin/${name} ${name}; echo '${text}' > ${UNITS}/${name}.service`,
    runs: up(name),
    ...(spoil && { spoil }),
  };
}

function idleUnit(name: string, lines = ""): string {
  const text =
    `[Unit]\n${lines}\n[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=basic.target`;
  return `echo '${text}' > ${UNITS}/${name}.service`;
}

const SYSTEMD: readonly Case[] = [
  unit("unit", undefined, "User=nobody\nEnvironmentFile=-/etc/default/absent"),
  unit("gone", [`rm ${UNITS}/gone.service`, "unit-missing"]),
  unit("masked", [`rm ${UNITS}/masked.service; systemctl mask masked`, "unit-masked"]),
  unit("invalid", [`sed -i /ExecStart/d ${UNITS}/invalid.service`, "unit-invalid"]),
  unit("enabled", ["systemctl enable enabled", "starts-at-boot"]),
  unit("pulled", [
    `${idleUnit("puller", "Wants=pulled.service")}; systemctl enable puller`,
    "starts-at-boot",
  ]),
  unit("binary", ["rm /opt/bin/binary", "program-missing"]),
  unit("user", ["userdel shop", "user-missing"], "User=shop", "useradd --system shop"),
  unit(
    "environment",
    ["rm /etc/default/shop", "file-missing"],
    "EnvironmentFile=/etc/default/shop",
    "touch /etc/default/shop",
  ),
  unit(
    "requires",
    [`rm ${UNITS}/required.service`, "unit-missing"],
    "[Unit]\nRequires=required.service",
    idleUnit("required"),
  ),
];

/** An agent in the style of resource-agents, which needs the tool `NAME-tool`. */
function agent(name: string, spoil?: Case["spoil"]): Case {
  const actions = ["start", "stop", "monitor"].map((each) => `<action name="${each}"/>`).join("");
  const text = `#!/bin/sh
. $OCF_ROOT/lib/heartbeat/ocf-shellfuncs
[ "$1" != meta-data ] || exec echo '<resource-agent name="${name}"><actions>${actions}</actions></resource-agent>'
check_binary ${name}-tool
case $1 in
start) touch /run/up/${name} ;;
stop) rm -f /run/up/${name} ;;
monitor) [ -e /run/up/${name} ] || exit 7 ;;
esac`;
  return {
    id: `ocf:${name}`,
    properties: [`agent test:${name}`],
    install:
      `cp /bin/true /usr/local/bin/${name}-tool; cat > ${AGENTS}/${name} <<'END'\n${text}\nEND\n` +
      `chmod +x ${AGENTS}/${name}`,
    runs: up(name),
    ...(spoil && { spoil }),
  };
}

function anything(name: string, spoil?: Case["spoil"]): Case {
  const properties = ["agent heartbeat:anything", `params binfile=/opt/bin/${name}`];
  return command(name, { id: `ocf:${name}`, properties, ...(spoil && { spoil }) });
}

const OCF: readonly Case[] = [
  agent("agent"),
  agent("no-agent", [`rm ${AGENTS}/no-agent`, "agent-missing"]),
  agent("agent-mode", [`chmod -x ${AGENTS}/agent-mode`, "program-not-executable"]),
  agent("broken", [`sed -i 's/<actions>//' ${AGENTS}/broken`, "agent-invalid"]),
  agent("no-tool", ["rm /usr/local/bin/no-tool-tool", "program-missing"]),
  anything("anything"),
  anything("binfile", ["rm /opt/bin/binfile", "program-missing"]),
];

/** The address 198.18.NET.100, on an interface of its own that has 198.18.NET.1. */
function address(name: string, net: number, spoil?: Case["spoil"], isNamed = true): Case {
  const [own, shared] = [`198.18.${net}.1/24`, `198.18.${net}.100`];
  return {
    id: `ip:${name}`,
    // No cable joins these interfaces of the two hosts.
    properties: [`address ${shared}`, "reach_port 0", ...isNamed ? [`interface ${name}`] : []],
    install: `link ${name}; ip address add ${own} dev ${name}`,
    // An address that somebody else has added has a label.
    runs: `ip -o address show up | grep -v foreign | grep -q ' ${shared}/' && ` +
      `ip -o link show ${name} | grep -q LOWER_UP`,
    ...(spoil && { spoil }),
  };
}

const ADDRESSES: readonly Case[] = [
  address("front", 1),
  address("found", 2, undefined, false),
  address("deleted", 3, ["ip link delete deleted", "interface-missing"]),
  address("cable", 4, ["ip link set cable-peer down", "no-carrier"]),
  address("subnet", 5, ["ip address flush dev subnet", "interface-missing"], false),
  address("static", 6, [
    "ip address add 198.18.6.100/24 dev static label static:foreign",
    "address-present",
  ]),
];

/** Asks the monitor whose socket is on the command line that it reads whether the guest runs. */
const ASK_QEMU = String.raw`
  my ($path) = <STDIN> =~ /-qmp unix:([^,]+)/ or exit 1;
  my $monitor = IO::Socket::UNIX->new(Peer => $path) or exit 1;
  print $monitor qq({"execute":"$_"}\n) for qw(qmp_capabilities query-status);
  while (<$monitor>) { exit($1 ne "true") if /"running": (\w+)/ }
  exit 1;
`;

function machine(vmid: number, spoil?: Case["spoil"], more = ""): Case {
  const [disk, bridge] = [`/srv/${vmid}.raw`, `vmbr${vmid}`];
  return {
    id: `vm:${vmid}`,
    properties: [],
    install: `truncate -s 1M ${disk} /srv/${vmid}.efi; ip link add ${bridge} type bridge`,
    guest: `memory: 16\nvga: none\nboot: order=virtio0\nvirtio0: ${disk}\n` +
      `net0: virtio=02:00:00:00:0${vmid % 10}:01,bridge=${bridge}\n${more}`,
    // A process proves nothing: each attempt to start without firmware has one for a moment.
    runs: `pgrep -af '^qemu-system.* guest=vm-${vmid} ' | perl -MIO::Socket::UNIX -e '${ASK_QEMU}'`,
    ...(spoil && { spoil }),
  };
}

const FIRMWARE = "/usr/share/OVMF/OVMF";
const UEFI = machine(
  103,
  [`rm ${FIRMWARE}_CODE_4M.fd`, "firmware-missing"],
  "bios: ovmf\nefidisk0: /srv/103.efi,efitype=4m\n",
);

const GUESTS: readonly Case[] = [
  machine(100),
  machine(101, ["ip link delete vmbr101", "bridge-missing"]),
  machine(102, ["rm /srv/102.raw", "volume-missing"]),
  {
    ...UEFI,
    // A firmware that consists of the instruction HLT needs neither a package nor a processor.
    install:
      `${UEFI.install}; head -c 65536 /dev/zero | tr '\\0' '\\364' > ${FIRMWARE}_CODE_4M.fd; ` +
      `truncate -s 540672 ${FIRMWARE}_VARS_4M.fd`,
  },
  {
    // Only Proxmox VE has pct, so both programs are stand-ins.
    id: "ct:104",
    properties: [],
    guest: "memory: 16\n",
    install: `cat > /usr/local/bin/pct <<'END'
#!/bin/sh
if [ "$1" = start ]; then touch /run/up/ct; else rm -f /run/up/ct; fi
END
cat > /usr/local/bin/lxc-info <<'END'
#!/bin/sh
if [ -e /run/up/ct ]; then echo RUNNING; else echo STOPPED; fi
END
chmod +x /usr/local/bin/pct /usr/local/bin/lxc-info`,
    runs: up("ct"),
    spoil: ["rm /usr/local/bin/pct", "program-missing"],
  },
];

/** The test replaces this with the ID of the image. */
export const IMAGE_ID = "IMAGE_ID";

function container(name: string, parts: Partial<Case> = {}): Case {
  return {
    id: `container:${name}`,
    properties: [
      `image ${IMAGE}@sha256:${IMAGE_ID}`,
      `volumes /run/up:/up /srv/${name}:/data`,
      `command sh -c ': > /up/${name}; exec sleep 100000'`,
    ],
    install: `mkdir /srv/${name}`,
    runs: up(name),
    ...parts,
  };
}

export const OTHER_IMAGE_ID = "OTHER_ID";

const CONTAINERS: readonly Case[] = [
  container("box"),
  container("volume", { spoil: ["rmdir /srv/volume", "file-missing"] }),
  container("image", {
    properties: [
      `image localhost/other:1@sha256:${OTHER_IMAGE_ID}`,
      "volumes /run/up:/up",
      "command sh -c ': > /up/image; exec sleep 100000'",
    ],
    spoil: ["podman rmi localhost/other:1", "image-missing"],
    // Images are checked less often than files, and the test would wait for that alone.
    isSpoiledEarly: true,
  }),
];

/** Controls whose programs exist on no standby, because a mount brings them. */
const MOUNTED: readonly Case[] = [
  {
    id: "ocf:mount",
    properties: [
      "agent heartbeat:Filesystem",
      "params device=/srv/store directory=/mnt/app fstype=none options=bind",
    ],
    install: "mkdir -p /mnt/app",
    runs: "mountpoint -q /mnt/app",
  },
  command("on-mount", {
    properties: ["command /mnt/app/on-mount"],
    install: "service /srv/store/on-mount on-mount",
    after: ["ocf:mount"],
  }),
  command("link-to-mount", {
    install:
      "service /srv/store/linked link-to-mount; ln -s /mnt/app/linked /opt/bin/link-to-mount",
    after: ["ocf:mount", "exec:on-mount"],
  }),
  {
    id: "systemd:own-mount",
    properties: [],
    install: `service /srv/store/own-mount own-mount; mkdir -p /mnt/own
echo '[Mount]\nWhat=/srv/store\nWhere=/mnt/own\nOptions=bind' > ${UNITS}/mnt-own.mount
echo '[Unit]\nRequiresMountsFor=/mnt/own\n[Service]\nExecStart=/mnt/own/own-mount' > ${UNITS}/own-mount.service`,
    runs: up("own-mount"),
  },
];

/** The databases, each with its port. */
export const DATABASES = { cache: 6380, lagging: 6381 } as const;

function database(name: keyof typeof DATABASES, spoil?: Case["spoil"]): Case {
  const settings = [
    `port ${DATABASES[name]}`,
    "bind 0.0.0.0",
    "protected-mode no",
    `dir /run/${name}/data`,
    "appendonly yes",
    "appendfsync always",
    'save ""',
    "repl-diskless-sync-delay 0",
    `replicaof no-such-master ${DATABASES[name]}`,
  ];
  return {
    id: `ocf:${name}`,
    properties: null,
    install: `mkdir -p /run/${name}/data; echo '${settings.join("\n")}' > /run/${name}/redis.conf`,
    runs: `redis-cli -p ${DATABASES[name]} role | head -n 1 | grep -qx master`,
    ...(spoil && { spoil }),
  };
}

const FOLLOWERS: readonly Case[] = [
  database("cache"),
  database("lagging", [
    `nft add table inet spoil; nft 'add chain inet spoil out { type filter hook output priority 0; }'
nft add rule inet spoil out oifname eth0 tcp dport ${DATABASES.lagging} tcp flags syn drop
redis-cli -p ${DATABASES.lagging} client kill type master`,
    "copy-old",
    // A follower that receives nothing for long reports that as a fault.
    "copy-fault",
  ]),
];

export const CASES: readonly Case[] = [
  ...COMMANDS,
  ...SYSTEMD,
  ...OCF,
  ...ADDRESSES,
  ...GUESTS,
  ...CONTAINERS,
  ...MOUNTED,
  ...FOLLOWERS,
];
