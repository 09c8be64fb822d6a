/** `pentad storage witness …`: manages the third vote of a two-node cluster. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import type {
  PlaceChange,
  WitnessChange,
  WitnessPlace,
  WitnessState,
} from "../../../api/node/storage_node.ts";
import { EXIT } from "../../../base/problem/problem.ts";
import type { StatusDocument } from "../../../node/view.ts";
import type { Cli } from "../../cli.ts";
import { confirmPlan } from "../../join/plan_question.ts";
import { safeText } from "../../output/print.ts";
import { RemoteWitness } from "../../witness/remote.ts";
import { placeOf } from "./witness_place.ts";

const ADDRESS = "/v1/storage/witness";
/**
 * How long to wait for both nodes to connect to a new witness and see each other's records on it;
 * `--wait` can extend this.
 */
const SETTLE_MS = 30_000;
const LOOK_MS = 250;
const DRY_RUN = "only show what would change; exit code 10 if there would be changes";

export function witnessCommand(cli: Cli): CommandUnknownOpts {
  const show = new Command("show").description(
    "show the witness, which nodes can reach it, and which one would win a tie-break",
  )
    .action(async () => {
      const answer = await cli.client.get<WitnessState>(ADDRESS);
      if (cli.print.format === "json") return cli.print.json(answer);
      if (answer.place !== null) {
        cli.print.line(`${safeText(answer.place)}${answer.votes ? "" : "  (does not count)"}`);
      }
      if (answer.disk === null && answer.place === null) cli.print.line("no witness");
      else if (answer.disk === null) {
        cli.print.note(
          "its vote will count once both nodes can reach it; check with pentad storage show",
        );
      } else {
        cli.print.table(
          ["DISK", "UUID", "STATE", "SEEN", "TEST"],
          answer.disks.map(({ uuid, path, state, seen, verdict }) => [
            ...[safeText(path ?? "–"), uuid, state, safeText(seen.join(", ") || "–")],
            verdict ?? "–",
          ]),
        );
      }
      cli.print.note(answer.verdict);
    });
  const remove = new Command("remove").description("remove the witness")
    .option("--dry-run", DRY_RUN)
    .action(({ dryRun = false }) => change(cli, { disks: [], commit: !dryRun }));
  return new Command("witness").description(
    "manage the witness: the third vote of a two-node cluster",
  )
    .addCommand(show).addCommand(setWitnessCommand(cli)).addCommand(remove);
}

/** Both `pentad witness set` and `pentad storage witness set`. */
export function setWitnessCommand(cli: Cli): CommandUnknownOpts {
  return new Command("set")
    .description("set the witness: another host, a directory, a bucket or shared disks")
    .argument(
      "<place...>",
      "root@HOST, which installs the witness there over SSH; " +
        "a ticket from pentad witness ticket (-: read it from standard input, which hides it " +
        "from other users); a directory that both nodes mount; s3://BUCKET/OBJECT; or a shared " +
        "disk by path or uuid (several, if they were labelled together)",
    )
    .option("--fingerprint <sha256>", "with root@HOST: fingerprint of its SSH key")
    .option("--endpoint <url>", "object store URL; default: Amazon S3 in the bucket's region")
    .option("--region <name>", "the bucket's region", "us-east-1")
    .option("--dry-run", DRY_RUN)
    .action(async (words, { dryRun = false, fingerprint = null, ...bucket }) => {
      const key = { fingerprint, fingerprintOption: "--fingerprint" };
      using remote = RemoteWitness.parse(cli, words.join(" "), key);
      if (remote !== null) return await installAndSettle(cli, remote, dryRun);
      const place = await placeOf(words, { ...bucket, env: cli.io.env, stdin: cli.io.stdin });
      if (place === null) await change(cli, { disks: words, commit: !dryRun });
      else await settle(cli, { place, commit: !dryRun });
    });
}

async function installAndSettle(cli: Cli, remote: RemoteWitness, dryRun: boolean): Promise<void> {
  // This also fails, before anything is installed, on a host that is in no cluster.
  const { place, disk } = await cli.client.get<WitnessState>(ADDRESS);
  if (!dryRun) await confirmPlan(cli, { steps: [remote], risks: [], logins: [remote.login] });
  cli.print.note(await remote.check());
  if (!dryRun) return await settle(cli, { place: await remote.install(), commit: true });

  cli.exit = EXIT.changes;
  cli.print.note(`dry run: would ${remote.does}`);
  if (cli.print.format !== "json") return;
  const after = `witness:${remote.login.order.target.host}`;
  const planned: PlaceChange = { before: place ?? disk, after, changeMs: null, warnings: [] };
  cli.print.json({ schema: "pentad.witness-place/1", ...planned, committed: false, counts: false });
}

/**
 * Sets a new location for the witness, and waits until the cluster uses it. That happens
 * automatically once both nodes can reach the witness.
 */
async function settle(
  cli: Cli,
  ask: { readonly place: WitnessPlace; readonly commit: boolean },
): Promise<void> {
  const answer = await cli.client.change<PlaceChange>("PUT", `${ADDRESS}/place`, {
    json: ask,
    limitMs: cli.waitMs,
  });
  const { before, after, warnings } = answer;
  if (!ask.commit && before !== after) cli.exit = EXIT.changes;
  const { nodes } = await cli.client.get<Pick<StatusDocument, "nodes">>("/v1/nodes");
  const isAlone = nodes.length === 1;
  const counts = ask.commit && !isAlone && await isCounted(cli, after);
  if (cli.print.format === "json") return cli.print.json({ ...answer, counts });
  cli.print.line(`${safeText(before ?? "none")}\t${safeText(after)}`);
  for (const warning of warnings) cli.print.note(safeText(warning));
  if (!ask.commit) return cli.print.note("dry run: nothing was changed");
  if (counts) {
    return cli.print.note("the witness's vote now counts: if one node dies, the other takes over");
  }
  if (isAlone) return cli.print.note("the witness's vote will count once a second node has joined");
  cli.exit = EXIT.timeout;
  cli.print.note(
    "the witness's vote does not count yet because a node cannot reach it: run pentad " +
      "storage show on both nodes; it will count automatically once both can reach it",
  );
}

async function isCounted(cli: Cli, place: string): Promise<boolean> {
  const until = performance.now() + Math.max(cli.waitMs, SETTLE_MS);
  while (performance.now() < until) {
    // deno-lint-ignore no-await-in-loop -- the loop polls
    const state = await cli.client.get<WitnessState>(ADDRESS);
    if (state.place === place && state.disk !== null) return true;
    // deno-lint-ignore no-await-in-loop
    await new Promise((done) => setTimeout(done, LOOK_MS));
  }
  return false;
}

async function change(
  cli: Cli,
  ask: { readonly disks: readonly string[]; readonly commit: boolean },
): Promise<void> {
  const answer = await cli.client.change<WitnessChange>("PUT", ADDRESS, {
    json: ask,
    limitMs: cli.waitMs,
  });
  const { before, after, steps, warnings } = answer;
  if (!ask.commit && steps.length > 0) cli.exit = EXIT.changes;
  if (cli.print.format === "json") return cli.print.json(answer);
  cli.print.line(`${before ?? "none"}\t${after ?? "none"}`);
  for (const warning of warnings) cli.print.note(safeText(warning));
  if (steps.length === 0) cli.print.note("nothing to change");
  else if (!ask.commit) cli.print.note("dry run: nothing was changed");
}
