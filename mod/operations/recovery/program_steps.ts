/**
 * Says how a unit or a compose project gets onto a new pair. Its programs are the hosts' own, and in
 * no backup, so its administrator installs and protects it before its data returns. Pure.
 *
 * @module
 */
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { ProgramDefinition } from "../../base/recovery/definition.ts";
import { safeText } from "../../base/text/safe_text.ts";
import { shellWord } from "../../base/text/shell_word.ts";

/** The options of `protect` that hold on any hosts, by their names in a cluster file. */
const OPTIONS = ["address", "data", "config", "size", "check", "provider", "waive", "recover_on"];

/** Returns the refusal, with each step as a command. */
export function explainProgramSteps(
  name: string,
  program: ProgramDefinition | undefined,
): ProblemError {
  assert(program !== undefined, "A service is a server or a program");
  const { service, directories, packages, options: { jobs = [] } } = program;
  const steps = ["make sure that the old hosts stay off", ...listAccountSteps(program)];
  if (packages.length > 0) {
    steps.push(`on both hosts: ${formatCommand("apt-get install", packages)}`);
  }
  if (service.startsWith("/")) {
    steps.push(
      `on both hosts, install the container engine; on this one, put ${shellWord(service)} back, ` +
        `and start the project (this command with --as ${name}-old shows the backup's files)`,
    );
  } else {
    const units = [service, ...program.options.with ?? []];
    const start = formatCommand("systemctl start --", units);
    steps.push(`on this host: ${formatCommand("mkdir -p --", directories)}; ${start}`);
  }
  steps.push(`on this host: ${formatCommand("pentad protect", listArguments(name, program))}`);
  steps.push("repeat this command at once, because clients find an empty service until it ends");
  if (jobs.length > 0) {
    const options = jobs.map((job) => `--job=${job}`);
    steps.push(`install its jobs again, then: ${formatCommand(`pentad protect ${name}`, options)}`);
  }
  steps.push(`set its backups up again with pentad backup set ${name}`);

  const why = `${name} is no whole server, so its backup has its data, but not its programs:`;
  const lines = steps.map((step, at) => safeText(`${at + 1}. ${step}`));
  return new ProblemError("backup.cannot-restore", [why, ...lines].join("\n"));
}

/** A package gives a new account any free ID, but the backup's files keep the former one. */
function listAccountSteps({ accounts }: ProgramDefinition): string[] {
  const groups = accounts.filter(({ type, id }) => type === "group" && id > 0);
  const users = accounts.filter(({ type, id }) => type === "user" && id > 0);
  const commands = [
    ...groups.map(({ name, id }) => `groupadd -r -g ${id} ${name}`),
    ...users.map(({ name, id }) => {
      const group = groups.some((each) => each.name === name) ? `-g ${name}` : "-N";
      return `useradd -r -u ${id} ${group} ${name}`;
    }),
  ];
  if (commands.length === 0) return [];
  return [`on both hosts, unless the account exists with that ID: ${commands.join("; ")}`];
}

function listArguments(name: string, { service, options }: ProgramDefinition): string[] {
  const named = OPTIONS.flatMap((key) =>
    (options[key] ?? []).map((value) => `--${key.replace("_", "-")}=${value}`)
  );
  if (options.disk !== undefined) named.push("--disk");
  return [service, ...options.with ?? [], `--name=${name}`, ...named];
}

function formatCommand(start: string, words: readonly string[]): string {
  return [start, ...words.map(shellWord)].join(" ");
}
