/**
 * Words what to do on a host that lacks a requirement. A remedy has a command only if that works as
 * printed, clears the finding, and changes nothing else; otherwise it says the goal in words.
 *
 * Root pastes the commands into a shell, and a service's user may have chosen the names in them. So
 * each name must arrive as it is, and run nothing. Pure.
 *
 * @module
 */
import { encodeText, toHex } from "../codec/bytes.ts";
import { adviseInstall, type Distribution } from "../platform/distribution.ts";
import { shellWord } from "../text/shell_word.ts";
import { listAccountDifferences } from "./accounts.ts";
import { PASSWORD_PREFIX } from "./fetchable.ts";
import { isPackagePath, nameDropIn, stripFileName } from "./places.ts";
import { grantsPrivileges, isRootsDirectory, parsePermissions } from "./permissions.ts";
import type { Requirement } from "./requirement.ts";

type Of<Kind> = Extract<Requirement, { readonly kind: Kind }>;
type Account = Of<"account">;

/** The remedy for whatever two commands cannot mend: a whole server takes everything along. */
export const PROTECT_WHOLE_SERVER = "protect the whole server instead (see pentad protect --help)";
/** A new number would leave the account's files with the old one, which may be another's. */
const ID_CLASH = `install the system afresh with the same IDs, or ${PROTECT_WHOLE_SERVER}`;
const UNITS_FOLDER = "/etc/systemd/system";
/** No package of Debian has this file. */
const LOCALE_ARCHIVE = "/usr/lib/locale/locale-archive";

/** What a remedy depends on, of the host that falls short. */
interface Standby {
  readonly distribution: Distribution;
  exists(path: string): boolean;
  isOffered(wanted: string): boolean;
  findVersion(name: string): string | null;
  findAccount(type: string, nameOrId: string): Account | null;
  listDropIns(unit: string): readonly string[] | null;
  readLink(path: string): string | null;
  readSetting(need: Of<"setting">): string;
}

export interface RemedyContext {
  readonly host: Standby;
  /** The node on which the requirements were found. */
  readonly source: string;
  /** All of them and their users' groups, by key. */
  readonly all: ReadonlyMap<string, Requirement>;
}

/** Returns what to do on a host that does not meet `need`. */
export function adviseRemedy(need: Requirement, context: RemedyContext): string {
  const { host, source } = context;
  switch (need.kind) {
    case "file":
    case "content":
      return adviseFile(need, context);
    case "package":
      return advisePackage(need, context);
    case "locale":
      return adviseInstall(host.distribution, ["locales-all"]);
    case "account":
      return adviseAccount(need, context);
    case "password":
      return adviseFetch(source, PASSWORD_PREFIX + need.name);
    case "unit":
      return adviseUnit(need, context);
    case "link":
      return host.exists(stripFileName(need.path)) && !host.exists(need.path) &&
          !host.readLink(need.path)
        ? adviseCommands(["ln", "-sT", "--", need.target, need.path])
        : "put such a link in its place";
    case "setting":
      return advisePermissions(need, context) ?? adviseSetting(need, context);
    case "port":
      return "stop that program; ss -lntup names it";
    default:
      return `set it up as on ${source}`;
  }
}

function adviseCommands(...commands: readonly (readonly string[])[]): string {
  return `run ${commands.map((words) => words.map(quoteForPasting).join(" ")).join(" && ")}`;
}

function adviseFetch(source: string, item: string): string {
  return adviseCommands(["pentad", "service", "fetch", source, item]);
}

function adviseFile(
  { path, owner }: Of<"file" | "content">,
  { host, source, all }: RemedyContext,
): string {
  if (path === LOCALE_ARCHIVE && host.distribution.manager !== "dnf") {
    return `generate the locales that ${source} has (see dpkg-reconfigure locales)`;
  }

  // Only dpkg is asked for the owner of a file, but dnf takes a path in place of a package.
  if (isPackagePath(path)) {
    return host.distribution.manager === "dnf" && !host.exists(path)
      ? adviseInstall(host.distribution, [path])
      : `install it as on ${source}, in the same version`;
  }

  // An account that is required has a finding of its own, which comes first.
  const [user = "", group = ""] = owner?.split(":") ?? [];
  const isKnown = (type: string, name: string) =>
    /^\d+$/.test(name)
      ? host.findAccount(type, name) === null
      : all.has(`${type}:${name}`) || host.findAccount(type, name) !== null;
  return owner !== undefined && isKnown("user", user) && isKnown("group", group)
    ? adviseFetch(source, path)
    : `provide it as on ${source}, with its owner and mode`;
}

/** Another version would be a downgrade, or would upgrade further packages, so it gets no command. */
function advisePackage({ name }: Of<"package">, { host, source }: RemedyContext): string {
  if (host.findVersion(name) !== null) {
    return `install the version that ${source} has, or upgrade it on both hosts`;
  }
  return host.isOffered(name)
    ? adviseInstall(host.distribution, [name])
    : `install it from where ${source} got it, because apt does not offer it`;
}

function adviseUnit({ name, dropIns }: Of<"unit">, context: RemedyContext): string {
  const { host, source, all } = context;
  const own = host.listDropIns(name);
  if (own === null) {
    const file = all.get(`${UNITS_FOLDER}/${name.replace(/@.*\./, "@.")}`);
    return file?.kind === "content" && !host.exists(file.path)
      ? adviseFile(file, context)
      : `install, link or unmask it as on ${source}`;
  }

  const extra = own.filter((path) => !dropIns.split(" ").includes(nameDropIn(path)));
  // Any other drop-in belongs to a package, or applies to further units.
  if (extra.some((path) => stripFileName(path) !== `${UNITS_FOLDER}/${name}.d`)) {
    return "give both hosts the same drop-ins";
  }
  const moves = extra.map((path) => ["mv", "-b", path, `${path}.disabled`]);
  return `${adviseCommands(...moves, ["systemctl", "daemon-reload"])}; or give ${source} the same`;
}

/** Returns null for another setting, and if no command would do. */
function advisePermissions(need: Of<"setting">, context: RemedyContext): string | null {
  const { host, all } = context;
  const wanted = parsePermissions(need.value);
  const file = all.get(need.name);
  if (need.type === "mode") {
    return file?.kind === "content" && !grantsPrivileges(wanted) ? adviseFile(file, context) : null;
  }
  if (need.type !== "log") return null;

  const { isDirectory, user, group, mode } = wanted;
  const isKnown = (type: string, name: string) =>
    all.has(`${type}:${name}`) || host.findAccount(type, name)?.name === name;
  if (!isKnown("user", user) || !isKnown("group", group)) return null;
  for (let name = stripFileName(need.name); name !== "/"; name = stripFileName(name)) {
    if (!isRootsDirectory(parsePermissions(host.readSetting({ ...need, name })))) return null;
  }
  const options = ["-o", user, "-g", group, "-m", (mode & 0o3777).toString(8)];
  return adviseCommands(["install", ...options, isDirectory ? "-d" : "/dev/null", need.name]);
}

/** Forwarding gets no command, because without its firewall the host would route for anybody. */
function adviseSetting(need: Of<"setting">, { host, source }: RemedyContext): string {
  const { type, name, value } = need;
  if (type === "zone" && host.exists(`/usr/share/zoneinfo/${name}`)) {
    return adviseCommands(["ln", "-sfT", `/usr/share/zoneinfo/${name}`, "/etc/localtime"]);
  }
  if (type === "hosts" && host.readSetting(need) === "") {
    const lines = value.split(" ").map((address) => `${address} ${name}`);
    return `${adviseCommands(["printf", "\\n%s\\n", ...lines])} >> /etc/hosts`;
  }
  return `set it up as on ${source}`;
}

function adviseAccount(need: Account, { host, source, all }: RemedyContext): string {
  const { type, name, group, home, shell } = need;
  const groups = [...new Set(type === "group" ? [name] : [group, ...need.groups.split(",")])]
    .map((each) => all.get(`group:${each}`)).filter((each) => each?.kind === "account");
  if ([need, ...groups].some((each) => hasIdClash(each, host))) return ID_CLASH;

  // With --force, the remedies of a group and of its users work in any order.
  const additions = groups.filter((each) => host.findAccount("group", each.name) === null)
    .map((each) => ["groupadd", "--force", ...formatId("gid", each.id), each.name]);
  if (type === "group") return adviseCommands(...additions);

  // usermod refuses a new home while the user has a process, and a new group changes files' owners.
  const own = host.findAccount(type, name);
  const differences = own === null ? [] : listAccountDifferences(need, own);
  if (!group || !home || shell === undefined || differences.some((field) => field !== "shell")) {
    return `set the account up as on ${source}`;
  }

  const joining = need.groups === "" ? [] : [...own ? ["--append"] : [], "--groups", need.groups];
  // An empty home would hide that the user's files are missing.
  const command = own === null
    ? [
      "useradd",
      ...formatId("uid", need.id),
      "--gid",
      group,
      "--no-create-home",
      "--home-dir",
      home,
      "--shell",
      shell,
    ]
    : ["usermod", ...differences.length > 0 ? ["--shell", shell] : []];
  return adviseCommands(...additions, [...command, ...joining, name]);
}

function hasIdClash({ type, name, id }: Account, host: Standby): boolean {
  if (id === "") return false;
  const own = host.findAccount(type, name);
  return own === null ? host.findAccount(type, id) !== null : own.id !== id;
}

/**
 * An empty ID is any that is free. Packages take theirs from both ends of the system's range, so one
 * from its middle stays clear of those that must be equal.
 */
function formatId(kind: "uid" | "gid", id: string): string[] {
  if (id === "") return ["--system", "--key", `SYS_${kind.toUpperCase()}_MAX=600`];
  return [...Number(id) < 1000 ? ["--system"] : [], `--${kind}`, id];
}

/** Quotes a word for bash. Control characters are spelled out, because no terminal is sent any. */
export function quoteForPasting(word: string): string {
  return shellWord(word).replace(
    /\p{Cc}+/gu,
    (characters) => `'$'${toHex(encodeText(characters)).replace(/../g, "\\x$&")}''`,
  );
}
