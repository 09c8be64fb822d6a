/** `pentad console login …`: who may use the console. @module */
import { Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { ProblemError } from "../../base/problem/problem.ts";
import { LOGIN_NAME } from "../../console/state/logins.ts";
import type { Cli } from "../cli.ts";
import { readSecret } from "./secret_file.ts";

const LOGINS = "/v1/console/logins";
const CHANGES_HELP = "let it change the cluster, which amounts to root on all hosts";
const FILE_HELP = "read the password from the first line of this file, or of stdin for -";
/** 32 letters and digits that cannot be mistaken for one another. */
const ALPHABET = "abcdefghijkmnpqrstuvwxyz23456789";

export function loginCommand(cli: Cli): CommandUnknownOpts {
  return new Command("login")
    .description("manage who may log in to the console")
    .addCommand(addCommand(cli))
    .addCommand(setCommand(cli))
    .addCommand(revokeCommand(cli))
    .addCommand(removeCommand(cli));
}

function addCommand(cli: Cli): CommandUnknownOpts {
  return new Command("add")
    .description("add a login that may view the cluster, and print its password once")
    .argument("<name>")
    .option("--changes", CHANGES_HELP)
    .option("--password-file <file>", FILE_HELP)
    .action(async (name, { changes, passwordFile }) => {
      const password = await passwordFrom(cli, passwordFile);
      const json = { name, role: changes ? "change" : "view", password };
      const answer = await cli.client.change<object>("POST", LOGINS, { json, limitMs: cli.waitMs });
      const may = changes
        ? "change the cluster, which amounts to root on all hosts"
        : "view the cluster";
      report(
        cli,
        answer,
        `"${name}" may ${may}`,
        passwordFile === undefined ? password : undefined,
      );
    });
}

function setCommand(cli: Cli): CommandUnknownOpts {
  return new Command("set")
    .description("change what a login may do, or its password; a new password ends its sessions")
    .argument("<name>")
    .option("--changes", CHANGES_HELP)
    .addOption(new Option("--view-only", "let it only view the cluster").conflicts("changes"))
    .option("--password-file <file>", FILE_HELP)
    .addOption(new Option("--new-password", "print a new password once").conflicts("passwordFile"))
    .action(async (name, { changes, viewOnly, passwordFile, newPassword }) => {
      const role = changes ? "change" : viewOnly ? "view" : undefined;
      const hasPassword = newPassword === true || passwordFile !== undefined;
      if (role === undefined && !hasPassword) {
        const why = "give --changes, --view-only, --new-password or --password-file";
        throw new ProblemError("cli.usage", why);
      }
      const password = hasPassword ? await passwordFrom(cli, passwordFile) : undefined;
      const ask = { json: { role, password }, limitMs: cli.waitMs };
      const answer = await cli.client.change<{ changed?: boolean }>("PATCH", addressOf(name), ask);
      const note = `"${name}" ${answer.changed === false ? "is unchanged" : "was changed"}`;
      report(cli, answer, note, newPassword && password);
    });
}

function revokeCommand(cli: Cli): CommandUnknownOpts {
  return new Command("revoke")
    .description("end all sessions of a login; its password stays valid")
    .argument("<name>")
    .action(async (name) => {
      const path = `${addressOf(name)}/revoke`;
      const answer = await cli.client.change<object>("POST", path, { limitMs: cli.waitMs });
      report(cli, answer, `"${name}" must log in again`);
    });
}

function removeCommand(cli: Cli): CommandUnknownOpts {
  return new Command("remove")
    .description("remove a login, and end its sessions")
    .argument("<name>")
    .action(async (name) => {
      const ask = { limitMs: cli.waitMs };
      const answer = await cli.client.change<object>("DELETE", addressOf(name), ask);
      report(cli, answer, `"${name}" was removed`);
    });
}

/** `password` is one that this command has made up. */
function report({ print }: Cli, answer: object, note: string, password?: string): void {
  if (print.format === "json") return print.json({ ...answer, password });
  print.note(password === undefined ? note : `${note}; its password is shown only this once:`);
  if (password !== undefined) print.line(password);
}

/** Without a file, returns a random password of 100 bits. */
async function passwordFrom(cli: Cli, file: string | undefined): Promise<string> {
  if (file !== undefined) return (await readSecret(cli, file)).split(/\r?\n/)[0] ?? "";
  const group = () =>
    [...crypto.getRandomValues(new Uint8Array(5))].map((byte) => ALPHABET[byte % 32]).join("");
  return Array.from({ length: 4 }, group).join("-");
}

function addressOf(name: string): string {
  if (LOGIN_NAME.test(name)) return `${LOGINS}/${name}`;
  throw new ProblemError("console.no-such-login", `"${name.slice(0, 80)}" is not a valid name`);
}
