/** Derives the unit of a database's server from the unit of its package. Pure. @module */

/** How to run a server. */
export interface ServerCommand {
  /** The command line, with which the server stays in the foreground. */
  readonly command: readonly string[];
  readonly user: string;
  /** By default, the user's own. */
  readonly group?: string;
  /** The unit in which its package runs it, such as `postgresql@17-main.service`. */
  readonly packageUnit: string | null;
  /** The signal that shuts it down without waiting for clients; SIGTERM by default. */
  readonly stopSignal?: "SIGINT";
  /** Set if SIGHUP makes it read its configuration again. */
  readonly canReload?: true;
  readonly environment?: Readonly<Record<string, string>>;
  /** The variable in which the package's unit takes further options, such as MYSQLD_OPTS. */
  readonly optionsVariable?: string;
}

/** Of the section [Unit], only what the server waits for, and what reloads it, applies to pentad's unit too. */
const DEPENDENCIES = /^(After|Wants|RequiresMountsFor|WantsMountsFor|ReloadPropagatedFrom)$/;
/** The settings of the section [Service] that say when and how the server starts and stops. */
const LIFE_CYCLE =
  /^(Type|Exec(Start|StartPost|Reload|Stop|StopPost)|Restart\w*|PIDFile|RemainAfterExit|WatchdogSec|SendSIGKILL)$/;

/**
 * `sources` are the texts of the package's unit and its drop-ins, in systemd's order. The arguments
 * are in `startFile`, which exists only while pentad starts the server: nobody else can know in
 * which role it may start.
 */
export function formatServerUnit(
  server: ServerCommand,
  { name, sources, log, startFile }: {
    readonly name: string;
    readonly sources: readonly string[];
    readonly log: string;
    readonly startFile: string;
  },
): string {
  const { command: [program = ""], user, group, packageUnit, optionsVariable } = server;
  const settings = sources.flatMap((text) => parseSettings(expandInstance(text, packageUnit)));
  const inherit = (section: string, isKept: (key: string) => boolean) =>
    settings.filter((each) => each.section === section && isKept(each.key))
      .map(({ key, value }) => `${key}=${value}`);
  const options = optionsVariable === undefined ? "" : ` $${optionsVariable}`;
  return [
    "# pentad writes this file whenever it starts the server.",
    "[Unit]",
    `Description=Server of the database ${name}`,
    `X-PackageUnit=${packageUnit ?? ""}`,
    ...inherit("Unit", (key) => DEPENDENCIES.test(key)),
    "After=network.target",
    // At a shutdown, the server must outlive the daemon that hands its role over.
    "Before=pentad.service",
    `ConditionPathExists=${escapeSpecifiers(startFile)}`,
    "StartLimitIntervalSec=0",
    "CollectMode=inactive-or-failed",
    "",
    "[Service]",
    ...sources.length === 0 ? ["TasksMax=infinity", "LimitNOFILE=524288"] : [],
    ...inherit("Service", (key) => !LIFE_CYCLE.test(key)),
    "Type=exec",
    `User=${escapeSpecifiers(user)}`,
    ...group === undefined ? [] : [`Group=${escapeSpecifiers(group)}`],
    `EnvironmentFile=-${escapeSpecifiers(startFile)}`,
    `ExecStart=${escapeSpecifiers(quoteWord(program))} $PENTAD_ARGUMENTS${options}`,
    ...server.canReload ? [`ExecReload=/bin/sh -c "kill -HUP \${MAINPID}"`] : [],
    `KillSignal=${server.stopSignal ?? "SIGTERM"}`,
    "KillMode=mixed",
    "RuntimeDirectoryPreserve=yes",
    `StandardOutput=append:${escapeSpecifiers(log)}`,
    "StandardError=inherit",
    "",
  ].join("\n");
}

/** Returns the environment file of one start. A change of it needs no reload of systemd. */
export function formatStartFile({ command, environment }: ServerCommand): string {
  const variables = { ...environment, PENTAD_ARGUMENTS: command.slice(1).map(quoteWord).join(" ") };
  return Object.entries(variables).map(([key, value]) => `${key}=${quoteWord(value)}\n`).join("");
}

/** Begins the name of each unit that `stand_ins.ts` makes. */
export const STAND_IN_PREFIX = "use--pentad-";

/** Returns the name of a unit's stand-in. An instance can only be an alias of the same instance. */
export function nameStandIn(database: string, unit: string): string {
  const commands = `ha-restart-ocf:${database}--or--pentad-service-unmanage-${database}`;
  return `${STAND_IN_PREFIX}${commands}${/@.*/.exec(unit)?.[0] ?? ".service"}`;
}

function parseSettings(text: string): { section: string; key: string; value: string }[] {
  const lines = text.split("\n").map((line) => line.trim()).filter((line) => !/^[#;]/.test(line));
  let section = "";
  return lines.join("\n").replace(/\\(\n|$)/g, " ").split("\n").flatMap((line) => {
    section = /^\[(.*)\]$/.exec(line)?.[1] ?? section;
    const [, key, value = ""] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    return key === undefined ? [] : [{ section, key, value }];
  });
}

function expandInstance(text: string, unit: string | null): string {
  const instance = /@(.*)\.service$/.exec(unit ?? "")?.[1] ?? "";
  const values: Record<string, string> = { "%i": instance, "%I": instance.replaceAll("-", "/") };
  return text.replace(/%./g, (specifier) => values[specifier] ?? specifier);
}

function quoteWord(word: string): string {
  return `"${word.replace(/["\\]/g, "\\$&")}"`;
}

function escapeSpecifiers(text: string): string {
  return text.replaceAll("%", "%%");
}
