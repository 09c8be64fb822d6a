/**
 * Runs in namespaces of its own, and plays both hosts in turn. For each case on its input, it sets the
 * source up, stores what it needs, turns into the standby, and prints what that lacks.
 */
import { listShortfalls } from "../../../mod/base/requirements/compare.ts";
import {
  isFinding,
  NO_REQUIREMENTS,
  parseRequirements,
  printRequirements,
} from "../../../mod/base/requirements/record.ts";
import type { Requirement } from "../../../mod/base/requirements/requirement.ts";
import { needPeople } from "../../../mod/host/linux/footprint/accounts.ts";
import { unpackRequirements } from "../../../mod/host/linux/footprint/values/bundles.ts";
import {
  describeHere,
  listUsageNeeds,
  viewHost,
} from "../../../mod/host/linux/footprint/host_view.ts";
import { Packages } from "../../../mod/host/linux/footprint/packages.ts";
import { must } from "../../../scripts/lab/shell.ts";

export interface Comparison {
  readonly needs: readonly Requirement[];
  /** Two scripts. The second one runs after the first, but without its firewall and addresses. */
  readonly source: string;
  readonly standby: string;
  readonly configuration?: string;
  readonly hasLogins?: true;
}

const tools = { packages: new Packages(), key: new Uint8Array(32) };

function become(number: number, script: string): Promise<string> {
  const reset = `nft flush ruleset; ip address flush lo; ip address add 192.0.2.${number} dev lo`;
  return must("sh", "-ec", `${reset}; hostname h${number}; cd /srv\n${script}`);
}

async function compare({ needs, source, standby, configuration = "", hasLogins }: Comparison) {
  await become(1, source);
  const people = hasLogins ? needPeople({ withPasswords: true }) : [];
  const all = [...people, ...listUsageNeeds({ needs, commands: configuration, shared: "/srv/db" })];
  const requirements = await describeHere(all, [], tools);
  const stored = parseRequirements(printRequirements({ ...NO_REQUIREMENTS, requirements }));

  await become(2, standby);
  const wanted = unpackRequirements(stored?.requirements ?? []);
  const shortfalls = listShortfalls(wanted, await viewHost(wanted, [], tools), "h1");
  return [...wanted.filter(isFinding), ...shortfalls].map(({ what }) => what).join("\n");
}

const answers = [];
for (const each of await new Response(Deno.stdin.readable).json()) {
  answers.push(await compare(each));
}
console.log(JSON.stringify(answers));
