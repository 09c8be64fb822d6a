/** `pentad apply`: reads a file, sends it to the daemon, and prints the difference. @module */
import { basename } from "node:path";
import type { ApplyResult } from "../../api/cluster_file/format.ts";
import { textLength } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { formatBytes } from "../../base/size.ts";
import { locationIn } from "../../base/text/pointer.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { runOperation, runUnlessInterrupted } from "../client/operation.ts";
import { tellAllProtection } from "../client/protection.ts";
import { type Io, unreadable } from "../io.ts";
import { printDifference, printSummary } from "./difference.ts";
import { LIMITS, YamlFile } from "./read_yaml.ts";
import { withSecrets } from "./references.ts";

/** Before it answers, the daemon fetches the images of containers, and asks fence devices. */
const CHECK_MS = 1_800_000;

export interface ApplyOptions {
  readonly dryRun?: true | undefined;
  readonly prune?: true | undefined;
  readonly unchecked?: true | undefined;
}

export async function applyFile(cli: Cli, given: string, options: ApplyOptions): Promise<void> {
  const { dryRun = false, prune, unchecked } = options;
  const { io, print } = cli;
  const path = given === "-" ? null : given;
  const yaml = new YamlFile(path ?? "standard input", await bytesOf(io, path));
  const file = await withSecrets(io, yaml, path);
  const text = JSON.stringify(file);
  if (textLength(text) > LIMITS.jsonBytes) {
    throw new ProblemError(
      "apply.invalid",
      `${yaml.name}: the definitions exceed the limit of 1 MiB`,
    );
  }
  const protections = dryRun ? [] : await protectListed(cli, file).catch((error) => {
    throw withLines(error, yaml);
  });
  let shown: ApplyResult | null = null;
  const ended = await runOperation<ApplyResult>(cli, {
    method: "PUT",
    path: "/v1/cluster-file",
    input: { file, name: basename(path ?? "").slice(0, 100), prune, unchecked },
    dryRun,
    printsJson: true,
    checkMs: /"container:|"fence_devices"/.test(text) ? CHECK_MS : 0,
    onBegun({ result }) {
      shown = result as ApplyResult | null;
      if (shown !== null && print.format !== "json") printDifference(print, shown);
    },
  }).catch((error) => {
    throw withLines(error, yaml);
  });
  const rest = shown ?? ended.result;
  const result = rest && { ...rest, changes: [...protections, ...rest.changes] };
  const changed = ended.changed || protections.length > 0;
  if (print.format === "json") return print.json({ ...ended, changed, result });
  if (result !== null) printSummary(print, result, dryRun);
  if (!dryRun) await tellAllProtection(cli, changed);
}

/** Comes before the rest of the file, which may refer to the resources of these services. */
async function protectListed(cli: Cli, file: unknown): Promise<ApplyResult["changes"]> {
  const { services } = Object(file);
  if (services === undefined) return [];
  const json = { file: { services }, dry_run: true };
  const { result } = await cli.client.change<{ result: ApplyResult }>("PUT", "/v1/cluster-file", {
    json,
  });
  if (result.changes.length === 0) return [];
  // The daemon checks the form of the whole file before it refuses it for the calls that are due.
  await cli.client.change("PUT", "/v1/cluster-file", { json: { file } }).catch((error) => {
    if (!isProblem(error, "apply.unsafe")) throw error;
  });
  for (const { name, action, fields } of result.changes) {
    const { service = name, ...given } = Object(services)[name];
    // The daemon has turned these into their types.
    const [size, standby, disk] = ["size", "standby", "disk"]
      .map((key) => fields.find((field) => field.name === key)?.after ?? undefined);
    const subject = action === "add" ? { service, name } : { service: name };
    // A reference has its value by now, unless it keeps what the cluster has.
    const [provider, check] = [given.provider, given.check]
      .map((each) => typeof each === "object" ? each?.value : each);
    const input = {
      ...given,
      ...subject,
      provider,
      check,
      size,
      standby,
      disk: disk === "true" || undefined,
    };
    await runUnlessInterrupted(cli, {
      method: "POST",
      path: "/v1/protect",
      input,
      printsJson: true,
      checkMs: CHECK_MS,
    }, {});
  }
  return result.changes;
}

async function bytesOf(io: Io, path: string | null): Promise<Uint8Array> {
  const refusal = (why: string, cause?: unknown) =>
    new ProblemError("apply.invalid", `${path ?? "standard input"} ${why}`, { cause });
  const read = async () => {
    if (path === null) return await io.stdin(LIMITS.fileBytes);
    if (io.isSpecial(path)) throw refusal("is not a regular file");
    return await io.readFile(path, LIMITS.fileBytes);
  };
  const bytes = await read().catch((error) => {
    throw error instanceof ProblemError ? error : refusal(unreadable(error), error);
  });
  if (bytes !== null) return bytes;
  throw refusal(`is larger than ${formatBytes(LIMITS.fileBytes)}, which is the limit`);
}

/** Replaces the pointers in a refusal by lines of the file. */
function withLines(error: unknown, yaml: YamlFile): unknown {
  if (!(error instanceof ProblemError) || !error.problem.code.startsWith("apply.")) return error;
  const lines = error.problem.why.split("\n").map(locationIn).map(({ path, why }) => {
    const [, name = ""] = path;
    const isNamed = /^[\w.:-]{1,100}$/.test(name) && !why.includes(`"${name}"`);
    return path.length === 0 ? why : `${yaml.placeOf(path)}: ${isNamed ? `${name}: ` : ""}${why}`;
  });
  return new ProblemError(error.problem.code, lines.join("\n"), { cause: error });
}
