/** Installs Debian on a new server's disk. @module */
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { hideCredentials, renderSources } from "../../../../base/server/create/apt_sources.ts";
import { listNetworkFiles } from "../../../../base/server/create/system_files.ts";
import { BOOTSTRAP_TOOL } from "../../../../base/server/create/verbs.ts";
import type { DataRequest } from "../../../../base/shell/data_verbs.ts";
import { run } from "../../data/programs.ts";
import { folderOf, isThere } from "../../fs/files.ts";
import { commandOf } from "../../system/command.ts";
import type { AptSetup } from "./mirrors.ts";
import type { RootLogin } from "./root_login.ts";
import { buildRootfs } from "./rootfs.ts";
import { type HostTemplate, readHostTemplate } from "./survey.ts";

/** What a server gets besides Debian's base system, which has ifupdown, cron and logrotate. */
export const NEW_SERVER_PACKAGES = [
  "ca-certificates",
  "dbus",
  "libpam-systemd",
  "locales",
  "openssh-server",
] as const;

/** The namespaces end every process and every mount of the installation with it, however it ends. */
const IN_NAMESPACES = [
  ...["unshare", "--mount", "--propagation=slave", "--uts"],
  ...["--pid", "--fork", "--kill-child", "--mount-proc"],
];
const ENVIRONMENT = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", HOME: "/root", LC_ALL: "C" };
/** The lines of apt and dpkg that show how far they are. */
const PROGRESS = /^(?:Get:\d+ \S+ \S+ \S+ ([a-z]\S+) |(Unpacking|Setting up) ([^\s:]+))/;
const REVOKED_KEYS = "/etc/ssh/revoked_keys";

/** Installs and configures the server, unless that has been done. */
export async function installNewServer(request: DataRequest<"install-new-server">): Promise<void> {
  Deno.umask(0o022);
  await buildRootfs(request.root, async (work) => {
    const template = await readHostTemplate(request);
    await bootstrap(template, work);

    console.log("configuring it");
    await configure(template, `${work}/rootfs`);
  });
}

/** The settings go through files, because every user can read the arguments of a process. */
async function bootstrap({ release, mirrors, network }: HostTemplate, work: string): Promise<void> {
  const { sources, options } = mirrors.onHost;
  await Deno.writeTextFile(`${work}/host.sources`, renderSources(sources), { mode: 0o600 });
  await Deno.writeTextFile(`${work}/apt.conf`, `${options.join("\n")}\n`, { mode: 0o600 });

  const command = [
    ...[...IN_NAMESPACES, BOOTSTRAP_TOOL, "--verbose", "--mode=root", "--format=directory"],
    ...["--variant=important", `--include=${NEW_SERVER_PACKAGES.join()}`],
    ...[`--aptopt=${work}/apt.conf`, "--dpkgopt=force-unsafe-io", "--skip=cleanup/apt/lists"],
    // The comments of the SSH host keys have the host name.
    `--setup-hook=hostname ${network.hostname}`,
    ...[release, `${work}/rootfs`, `${work}/host.sources`],
  ];
  const child = commandOf(["sh", "-c", 'exec "$@" 2>&1', "sh", ...command], {
    clearEnv: true,
    env: ENVIRONMENT,
    stdin: "null",
    stdout: "piped",
  }).spawn();

  console.log("reading the lists of packages");
  let complaint: string | undefined;
  for await (const line of createInterface({ input: Readable.from(child.stdout) })) {
    const [, fetched, action, name] = PROGRESS.exec(line) ?? [];
    if (fetched !== undefined) console.log(`downloading ${fetched}`);
    if (action !== undefined) console.log(`${action.toLowerCase()} ${name}`);
    complaint ??= /^(?:E|dpkg: error|unshare):? (.*)/.exec(line)?.[1];
  }
  const { code } = await child.status;
  if (code === 0) return;
  throw new Error(hideCredentials(complaint ?? `${BOOTSTRAP_TOOL} exited with ${code}`));
}

/** Nothing but Debian's packages has written to `root` so far, so its paths can be trusted. */
async function configure(template: HostTemplate, root: string): Promise<void> {
  for (const [path, text] of listNetworkFiles(template.network)) {
    await replaceFile(root + path, text);
  }
  await replaceFile(
    `${root}/etc/machine-id`,
    `${crypto.randomUUID().replaceAll("-", "")}\n`,
    0o444,
  );
  await Deno.mkdir(`${root}/var/log/journal`, { recursive: true });

  await configureApt(template.mirrors.inServer, root);
  await configureLogin(template.login, root);
  await configureTimeZone(template.timeZone, root);
  await configureLocale(template.locale, root);
}

async function configureApt({ sources, options }: AptSetup, root: string): Promise<void> {
  const leftovers = ["apt/apt.conf.d/99mmdebstrap", "dpkg/dpkg.cfg.d/99mmdebstrap"];
  await run("rm", "-rf", "--", ...leftovers.map((path) => `${root}/etc/${path}`));
  await run("find", `${root}/etc/apt/sources.list.d`, "-mindepth", "1", "-delete");

  const write = (path: string, text: string) =>
    replaceFile(`${root}/etc/apt/${path}`, text, hideCredentials(text) === text ? 0o644 : 0o600);
  await write("sources.list.d/debian.sources", renderSources(sources));
  if (options.length > 0) await write("apt.conf.d/80from-host", `${options.join("\n")}\n`);
}

async function configureLogin({ lines, revocationFile }: RootLogin, root: string): Promise<void> {
  await Deno.mkdir(`${root}/root/.ssh`, { recursive: true, mode: 0o700 });
  const keys = lines.map((line) => `${line}\n`).join("");
  await replaceFile(`${root}/root/.ssh/authorized_keys`, keys, 0o600);

  const settings = ["PasswordAuthentication no\n"];
  if (revocationFile !== null) {
    await Deno.copyFile(revocationFile, root + REVOKED_KEYS);
    settings.push(`RevokedKeys ${REVOKED_KEYS}\n`);
  }
  await replaceFile(`${root}/etc/ssh/sshd_config.d/keys-only.conf`, settings.join(""));
}

async function configureTimeZone(zone: string | null, root: string): Promise<void> {
  const [file, link] = [`/usr/share/zoneinfo/${zone}`, `${root}/etc/localtime`];
  await run("rm", "-f", "--", link);
  if (zone === null || !isThere(root + file)) return await Deno.copyFile("/etc/localtime", link);

  await run("ln", "-s", "--", file, link);
  if (isThere(`${root}/etc/timezone`)) await replaceFile(`${root}/etc/timezone`, `${zone}\n`);
}

/** A locale that Debian does not list, such as C.UTF-8, needs no files, or cannot have any. */
async function configureLocale(wanted: string, root: string): Promise<void> {
  const normalize = (name = "") => name.toLowerCase().replaceAll("-", "");
  const supported = (await Deno.readTextFile(`${root}/usr/share/i18n/SUPPORTED`)).split("\n");
  const entry = supported.find((line) => normalize(line.split(" ")[0]) === normalize(wanted));
  const [locale = "C.UTF-8"] = entry?.split(" ") ?? [];

  if (locale !== "C.UTF-8") {
    await Deno.writeTextFile(`${root}/etc/locale.gen`, `${entry}\n`, { append: true });
    await run("chroot", root, "locale-gen");
  }
  await run("chroot", root, "update-locale", `LANG=${locale}`);
}

/** It removes the old file first, because a link would lead to a file of the host. */
async function replaceFile(path: string, text: string, mode = 0o644): Promise<void> {
  await run("rm", "-f", "--", path);
  await Deno.mkdir(folderOf(path), { recursive: true });
  await Deno.writeTextFile(path, text, { mode, createNew: true });
}
