/** What a row of the table of actions consists of, and the parts that many rows share. @module */
import type { Login, Reply } from "../bed/client.ts";
import { FACTS, type Service } from "../services/all.ts";
import type { Side } from "../side.ts";

export type Work = (side: Side) => Promise<unknown>;

/** A question whose answer must be the same on both sides. Asking it changes no later answer. */
export interface Probe {
  readonly question: string;
  /** Whether the plain server answers with an error, just after the action. */
  readonly isRefused?: boolean;
  ask(side: Side): Promise<Reply>;
}

/** Something that, by the service's own manual, a second server does not get by itself. */
export interface Caveat {
  /** A line of the status names the difference if it matches this. */
  readonly subject: RegExp;
  /** Makes both sides equal again, whether or not a move has lost the thing. */
  readonly remedy: Work;
  /** pentad promises to keep it: the status may warn, but that excuses no difference. */
  readonly isKept?: boolean;
  /** The standby cannot run without it, so the remedy follows as soon as the status asks. */
  readonly isUrgent?: boolean;
  /** One server forgets it in a restart, so the remedy comes before the next one. */
  readonly isVolatile?: boolean;
}

export interface Row {
  /** The section of the service's manual that describes the action. */
  readonly manual: string;
  readonly run: Work;
  readonly probes: readonly Probe[];
  /** What it does to one server's clients. For `offline`, the application is stopped first. */
  readonly impact?: "interrupts" | "restarts" | "offline" | undefined;
  /** It may also be drawn while the service is not protected. */
  readonly isEarly?: boolean;
  readonly caveat?: Caveat;
  /** Only the administrator may remove it, so `protect` and `manage` may refuse, and ask for this remedy. */
  readonly obstacle?: Caveat;
}

export interface Action extends Row {
  readonly name: string;
  readonly service: Service;
}

export const APT =
  "flock -o /run/apt.lock apt-get install -qqy --no-install-recommends -o Dpkg::Use-Pty=0";

export function admin(statements: string): Work {
  return (side) => side.admin(statements);
}

export function shell(script: string): Work {
  return (side) => side.shell(script);
}

export function everywhere(script: string): Work {
  return (side) => side.everywhere(script);
}

/** Work that leaves nothing behind which a new host would need. */
export function onEachHost(script: string): Work {
  return (side) => side.onEachHost(script);
}

export function configure(name: string, lines: string): Work {
  return (side) => side.configure(name, lines);
}

export function reload(side: Side): Promise<unknown> {
  return side.control("reload");
}

export function restart(side: Side): Promise<unknown> {
  return side.control("restart");
}

export const NEEDS_RESTART: Caveat = {
  subject: /an update has replaced|without the limits/,
  remedy: restart,
};

export function inOrder(...works: readonly Work[]): Work {
  return async (side) => {
    for (const work of works) await work(side);
  };
}

/** Work that the service must refuse, such as the reload of a file with a typo. */
export function expectFailure(work: Work): Work {
  return async (side) => {
    if (await work(side).then(() => true, () => false)) throw new Error("A mistake was accepted");
  };
}

/** Keeps a state for long enough that every periodic check meets it. */
export function linger(side: Side): Promise<unknown> {
  return side.inspect(side.isProtected ? "sleep 12" : ":");
}

/** The application opens as many connections as it can get, and closes them after a while. */
export function exhaustConnections(count: number, wait: string, login: Login = {}): Work {
  return (side) => Promise.all(Array.from({ length: count }, () => side.ask(wait, { login })));
}

/** Returns the script that writes PATH.crt and PATH.key. */
export function makeCertificate(path: string, owner: string): string {
  return `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop \\
    -keyout ${path}.key -out ${path}.crt; chown ${owner} ${path}.key ${path}.crt`;
}

/** What a client gets for these statements. */
export function sees(statements: string | readonly string[], login: Login = {}): Probe {
  return {
    question: [statements].flat().join("; "),
    ask: (side) => side.ask(statements, { login }),
  };
}

export function isRefused(statements: string | readonly string[], login: Login = {}): Probe {
  return { ...sees(statements, login), isRefused: true };
}

/** What a script prints on the host that serves. */
export function prints(script: string): Probe {
  const ask = (side: Side) =>
    side.inspect(script).then(
      (text) => ({ isOk: true, text }),
      (error) => ({ isOk: false, text: String(error) }),
    );
  return { question: script, ask };
}

/** The rows that are the same for every service, because they come from Debian and systemd. */
export function listPackageRows(service: Service, packages: string): Record<string, Row> {
  const { program, units: [, unit] } = FACTS[service];
  const process = `/proc/$(pgrep -ox ${program})`;
  return {
    "restart": {
      manual: "systemctl(1), Unit Commands",
      impact: "restarts",
      run: restart,
      // In a container, every process inherits seccomp filters, so only the unit's own ones count.
      probes: [prints(`grep -E '^(Umask|NoNewPrivs):' ${process}/status
        grep -h ^Seccomp_filters: /proc/1/status ${process}/status | uniq | wc -l`)],
    },
    "stop-and-start": {
      manual: "systemctl(1), Unit Commands",
      impact: "restarts",
      // Either the server really stops, or the failure names the command to use.
      run: shell(`systemctl reset-failed ${unit} || :
        if said=$(systemctl stop ${unit} 2>&1); then
          if pgrep -x ${program}; then echo it still runs; exit 1; fi
          systemctl start ${unit}
        else
          echo "$said" | grep -E 'pentad.(ha|service)'
        fi`),
      probes: [prints(`cat ${process}/comm`)],
    },
    "unit-limits": {
      manual: "systemd.exec(5), Process Properties",
      impact: "restarts",
      run: inOrder(
        everywhere(`mkdir -p /etc/systemd/system/${unit}.service.d
          printf '[Service]\\nLimitMSGQUEUE=4096\\n' > /etc/systemd/system/${unit}.service.d/limits.conf
          systemctl daemon-reload`),
        restart,
      ),
      probes: [prints(`grep msgqueue ${process}/limits`)],
    },
    "security-update": {
      manual: "apt-get(8), --reinstall",
      impact: "restarts",
      run: onEachHost(`${APT} --reinstall ${packages}`),
      probes: [prints(`readlink ${process}/exe`)],
      caveat: NEEDS_RESTART,
    },
  };
}
