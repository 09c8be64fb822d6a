/**
 * Root pastes the commands in a finding into a shell, and a service's user may have chosen the names
 * in them. So each name must arrive as it is, and run nothing on either host. Pure.
 *
 * @module
 */
import { encodeText, toHex } from "../codec/bytes.ts";
import { adviseInstall, type Distribution } from "../platform/distribution.ts";
import { shellWord } from "../text/shell_word.ts";
import type { Requirement } from "./requirement.ts";

type Account = Extract<Requirement, { readonly kind: "account" }>;

/** What a remedy depends on, of the host that falls short. */
interface Standby {
  readonly distribution: Distribution;
  findVersion(name: string): string | null;
  findAccount(type: string, nameOrId: string): Account | null;
  listDropIns(unit: string): readonly string[] | null;
}

/** The remedy for whatever two commands cannot mend: a whole server takes everything along. */
export const PROTECT_WHOLE_SERVER = "protect the whole server instead (see pentad protect --help)";

/** Returns what to do on a host that does not meet `need`, which is one of `all` that `source` has. */
export function adviseRemedy(
  need: Requirement,
  host: Standby,
  source: string,
  all: readonly Requirement[],
): string {
  switch (need.kind) {
    case "file":
    case "content":
      return adviseCopy(need.path, host, source);
    case "package":
      return host.findVersion(need.name) === null
        ? adviseInstall(host.distribution, [need.name])
        : `${
          adviseInstall(host.distribution, [`${need.name}=${need.version}`])
        }, or upgrade it on both hosts`;
    case "account":
      return adviseAccount(need, host, all);
    case "password": {
      // The name passes through a shell on each host.
      const word = shellWord(shellWord(need.name));
      return `run ssh ${source} getent shadow ${word} | cut -d: -f1,2 | chpasswd -e`;
    }
    case "unit": {
      const extra = host.listDropIns(need.name)?.find((path) =>
        !need.dropIns.split(" ").includes(encodeURI(path.slice(path.lastIndexOf("/") + 1)))
      );
      return extra === undefined
        ? `install, link or unmask it as on ${source}, and run systemctl daemon-reload`
        : `run rsync -aR ${
          quoteForPasting(extra)
        } ${source}:/ && ssh ${source} systemctl daemon-reload`;
    }
    case "link":
      return `move away what is there, and run ln -sT ${quoteForPasting(need.target)} ${
        quoteForPasting(need.path)
      }`;
    case "mount":
      return `mount it as on ${source}`;
    case "port":
      return "stop that program; ss -lntup names it";
    default:
      return `set it up as on ${source}`;
  }
}

function adviseCopy(path: string, host: Standby, source: string): string {
  // Only dpkg is asked for the owner of a file, but dnf takes a path in place of a package.
  if (host.distribution.manager === "dnf" && /^\/usr\/(?!local\/)/.test(path)) {
    return `${adviseInstall(host.distribution, [path])}, in the version of ${source}`;
  }
  const reload = path.includes("/systemd/") ? " && systemctl daemon-reload" : "";
  return `run ${formatFetch(source, [path])}${reload}`;
}

function adviseAccount(
  { type, name, id, groups }: Account,
  host: Standby,
  all: readonly Requirement[],
): string {
  const own = host.findAccount(type, name);
  if (own !== null && (id === "" || own.id === id)) {
    const absent = groups.split(",").filter((each) => !`,${own.groups}`.split(",").includes(each));
    return `run usermod --append --groups ${shellWord(absent.join())} ${shellWord(name)}`;
  }
  const option = type === "user" ? "--uid" : "--gid";
  const holder = id === "" ? null : host.findAccount(type, id);
  const first = holder === null
    ? ""
    : `free that ID with ${type}mod ${option} NUMBER ${shellWord(holder.name)}, then `;
  const hasGroup = type === "user" &&
    all.some((each) => each.kind === "account" && each.type === "group" && each.name === name);
  const command = [
    ...own === null ? [`${type}add`, ...hasGroup ? ["--gid", name] : []] : [`${type}mod`],
    ...own === null && type === "user" && Number(id) >= 1000 && Number(id) < 60_000
      ? ["--create-home", ...hasGroup ? [] : ["--no-user-group"]]
      : [],
    ...id === "" ? ["--system"] : [option, id],
    name,
  ];
  return `${first}run ${command.map(shellWord).join(" ")}`;
}

/** Quotes a word for bash. Control characters are spelled out, because no terminal is sent any. */
export function quoteForPasting(word: string): string {
  return shellWord(word).replace(
    /\p{Cc}+/gu,
    (characters) => `'$'${toHex(encodeText(characters)).replace(/../g, "\\x$&")}''`,
  );
}

/** Returns the command that fetches files from a node. With `-s`, no shell there sees their names. */
export function formatFetch(node: string, paths: readonly string[]): string {
  const sources = paths.map((path) => `${node}:${path.split("/").map(escapeWildcards).join("/")}`);
  return `rsync -saRL ${sources.map(quoteForPasting).join(" ")} /`;
}

/**
 * rsync still expands wildcards, and takes a backslash as an escape only in a name that has one. It
 * refuses a path with both, however that is quoted.
 */
function escapeWildcards(name: string): string {
  return /[*?[]/.test(name) ? name.replace(/[*?[\\]/g, "\\$&") : name;
}
