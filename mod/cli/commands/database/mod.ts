/** `pentad database …`: databases with one writer and followers. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type { Cli } from "../../cli.ts";
import { DRY_RUN_HELP, IF_MISSING_HELP } from "../../client/operation.ts";
import {
  addDatabase,
  chooseInstance,
  compareCopies,
  removeDatabase,
  waiveFinding,
} from "../../database/changes.ts";

export function databaseCommand(cli: Cli): CommandUnknownOpts {
  const add = new Command("add")
    .description(
      "add a database with one writer and one or more followers; the resource is ocf:NAME",
    )
    .argument("<name>")
    .requiredOption(
      "--agent <provider:type>",
      "heartbeat:redis, heartbeat:mariadb or heartbeat:pgsqlms (PostgreSQL)",
    )
    .requiredOption(
      "--on <nodes>",
      "nodes to run it on, as NODE,NODE; the first one must have the initial data",
    )
    .option("--param <name=value...>", "agent parameters, which apply to all nodes")
    .option("--secrets", "read more NAME=VALUE lines from stdin, which hides them from other users")
    .option("--address <ip/prefix>", "address that follows the writer; the resource is ip:NAME")
    .option("--interface <name>", "network interface for the address")
    .option("--if-missing", IF_MISSING_HELP)
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, options) => addDatabase(cli, name, options));
  const list = new Command("list").alias("ls")
    .description(
      "list the databases, their writers, and the nodes that have every confirmed transaction",
    )
    .action(async () => await (await import("../../database/list.ts")).listDatabases(cli));
  const use = new Command("use")
    .description(
      "make an old instance the writer when the node with the newer data is permanently lost",
    )
    .argument("<name>")
    .requiredOption("--on <node>", "the node with the old instance")
    .option("--accept-loss", "accept the loss of data that exists only on other nodes")
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, options) => chooseInstance(cli, { name, verb: "use" }, options));
  const overwrite = new Command("overwrite")
    .description(
      "discard the data of an instance that has diverged from the writer, and make it a " +
        "follower again",
    )
    .argument("<name>")
    .requiredOption("--on <node>", "the node whose instance is overwritten")
    .option("--accept-loss", "also discard data that pentad has set aside, and allow a new copy")
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, options) => chooseInstance(cli, { name, verb: "overwrite" }, options));
  const compare = new Command("compare")
    .description("check that MariaDB's writer and follower hold the same rows, while clients write")
    .argument("<name>")
    .option("--repair", "if they differ, set the follower's data aside, and give it a new copy")
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, options) => compareCopies(cli, name, options));
  const waive = new Command("waive")
    .description("accept a finding, such as a table that a move would empty")
    .argument("<name>")
    .argument("<key>", "as database list shows it; KEY* means all that begin with KEY")
    .option("--revoke", "let the finding count again")
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, key, options) => waiveFinding(cli, { name, key }, options));
  const remove = new Command("remove")
    .description("stop managing a stopped database; all nodes keep their data")
    .argument("<name>")
    .option("--dry-run", DRY_RUN_HELP)
    .action((name, options) => removeDatabase(cli, name, options));
  const command = new Command("database")
    .description("manage replicated databases: one node writes, and the others follow");
  for (const each of [add, list, use, overwrite, compare, waive, remove]) command.addCommand(each);
  return command;
}
