/** Where `update` installs the packages of protected services, and where old code may start. */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { NOTHING_OBSERVED } from "../../../mod/base/requirements/record.ts";
import { RESULT_PREFIX } from "../../../mod/base/shell/data_verbs.ts";
import { locateSkewRecord, parseSkewRecord } from "../../../mod/base/updates/skew_record.ts";
import { readOperation } from "../../../mod/operations/journal.ts";
import type { HostCommand } from "../../../mod/operations/protect/host_calls.ts";
import { INSPECT_HOST, SIMULATE_UPGRADE } from "../../../mod/operations/update/scripts.ts";
import { printDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { replicatedDisk } from "../../support/replicated_disk.ts";
import { ending, post } from "../cluster/set_up.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { PlayedHosts } from "./world.ts";

/** Played hosts on which each service `exec:NAME` has a disk, and the package NAME. */
class PackagedPair extends Pair {
  readonly history: string[];
  offered = ["a"];
  hasRoom = true;
  isBroken = false;
  /** The directories that the version 2 uses, and that do not move. */
  added: string[] = [];
  onInstall = (_node: string) => {};
  /** Each `NODE PACKAGE` that has the version 2. */
  readonly #updated = new Set<string>();

  constructor(places: Readonly<Record<string, string>> = { "exec:a": "nodeA" }) {
    super();
    const { node } = this;
    const hosts = new PlayedHosts(node, places);
    this.history = hosts.history;
    this.react = hosts.manage;

    const plans = Object.keys(places).map((resource) => {
      const name = resource.slice("exec:".length);
      node.put(`ha/disks/${name}`, decodeText(printDisk(replicatedDisk(["nodeA", "nodeB"]))) ?? "");
      const service = { name, resource, units: [], users: [], packages: [name], directories: [] };
      const request = { service: name, data: [], config: [] };
      return { recipe: "unit", request, service, address: null, hosts: {}, disk: {} };
    });
    node.put("ha/protected.json", JSON.stringify(plans));

    node.lookAtHost = (call) => Promise.resolve({ code: 0, out: this.#look(call), err: "" });
    node.runOnHost = (job) => Promise.resolve({ code: this.#run(job), err: "no room" });
    node.askInspector = () => {
      const finding = { kind: "unreplicated", what: "it uses more", remedy: "protect it" };
      const requirements = this.added.map((key) => ({ ...finding, key }));
      return Promise.resolve({ requirements, candidates: [], observed: NOTHING_OBSERVED });
    };
    node.callMember = (_, { kind }) => {
      const fails = this.isBroken && kind === "restart-progress";
      return Promise.resolve({ outcome: fails ? "failed" : "done", text: "" });
    };
  }

  get barred(): readonly string[] | undefined {
    return parseSkewRecord(encodeText(this.node.text(locateSkewRecord("exec:a"))))?.barred;
  }

  /** Returns why the update has stopped; an empty text if it has not. */
  async update(body = {}): Promise<string> {
    this.history.length = 0;
    const { id } = await post(this.nodeB, "/v1/rolling-updates", body);
    await ending(this, id);
    return (readOperation(this.node, id) ?? assert.fail("It is refused")).problem?.why ?? "";
  }

  #listDue({ env }: HostCommand): string[] {
    return this.offered.filter((name) => !this.#updated.has(`${env?.HOSTNAME} ${name}`));
  }

  #look(call: HostCommand): string {
    const due = this.#listDue(call);
    if ("verb" in call) {
      assert.ok(call.verb === "list-service-packages");
      const answers = call.request.queries.map(({ packages }) => ({
        own: packages,
        server: [],
        skipped: [],
      }));
      return RESULT_PREFIX + JSON.stringify(answers);
    }
    if (call.script.includes(SIMULATE_UPGRADE)) {
      return due.map((name) => `Inst ${name} [1] (2)`).join("\n");
    }
    if (call.script !== INSPECT_HOST) return "";
    return this.offered.map((name) => `package ${name} installed ${due.includes(name) ? 1 : 2}`)
      .join("\n");
  }

  #run(job: HostCommand): number {
    const node = job.env?.HOSTNAME ?? "";
    if ("verb" in job) {
      this.history.push(`${job.verb.split("-")[0]} on ${node}`);
      return this.hasRoom || job.verb !== "keep-restore-point" ? 0 : 1;
    }

    const [, command] = job.args;
    if (command === undefined) return 0;
    const names = this.#listDue(job).filter((name) =>
      command.endsWith("up") || command.includes(`${name}=2`)
    );
    for (const name of names) this.#updated.add(`${node} ${name}`);
    this.history.push(`${names} on ${node}`);
    this.onInstall(node);
    return 0;
  }
}

const ORDERS = [
  {
    name: "a library needs neither a copy nor a restart",
    offered: ["libc"],
    steps: "libc on nodeB; exec:a to nodeB; libc on nodeA",
  },
  {
    name: "a service's package meets its data, and nothing moves",
    offered: ["a"],
    steps: "keep on nodeA; a on nodeA; a on nodeB",
  },
  {
    name: "other packages still go to the standby first",
    offered: ["a", "libc"],
    steps: "keep on nodeA; a on nodeA; a on nodeB; libc on nodeB; exec:a to nodeB; libc on nodeA",
  },
  {
    name: "spread services each meet their package before any move",
    offered: ["a", "b"],
    places: { "exec:a": "nodeA", "exec:b": "nodeB" },
    steps: "keep on nodeA; a on nodeA; keep on nodeB; b on nodeB; a on nodeB; b on nodeA",
  },
  {
    name: "a command that calls apt leaves the standby as the way back",
    offered: ["a"],
    command: "apt up",
    steps: "keep on nodeA; a on nodeA; a on nodeB",
  },
  {
    name: "any other command shows on the standby what it changes",
    offered: ["a"],
    command: "up",
    steps: "a on nodeB; keep on nodeA; a on nodeA",
  },
  {
    name: "a command that changes no service's package runs on drained hosts",
    offered: ["libc"],
    command: "apt up",
    steps: "libc on nodeB; exec:a to nodeB; libc on nodeA",
  },
];
for (const { name, offered, places, command, steps } of ORDERS) {
  Deno.test(`update: ${name}`, async () => {
    using pair = new PackagedPair(places);
    pair.offered = offered;
    assert.equal(await pair.update({ command }), "");
    assert.equal(pair.history.join("; "), steps);
    assert.equal(pair.barred, undefined);
  });
}

Deno.test("a service with a new directory stays, however often update runs, until that is waived", async () => {
  using pair = new PackagedPair();
  pair.offered = ["a", "libc"];
  pair.added = ["/var/lib/new"];
  for (const steps of ["keep on nodeA; a on nodeA; a on nodeB; libc on nodeB", ""]) {
    assert.match(await pair.update(), /^a is not moved: it uses more; protect it; or accept/);
    assert.equal(pair.history.join("; "), steps);
  }

  const path = "ha/requirements/exec-a";
  pair.node.put(path, JSON.stringify({ ...JSON.parse(pair.node.text(path)), waived: pair.added }));
  assert.equal(await pair.update(), "");
  assert.equal(pair.history.join("; "), "exec:a to nodeB; libc on nodeA");
});

Deno.test("a service stays while the record of its directories cannot be read", async () => {
  for (const text of ['{"requirements": [{"kind": "unrepl', '{"version": 99}']) {
    using pair = new PackagedPair();
    pair.offered = ["libc"];
    pair.node.put("ha/requirements/exec-a", text);
    assert.match(await pair.update(), /^a is not moved: the record of what it needs is damaged/);
    assert.equal(pair.history.join("; "), "libc on nodeB");
  }
});

Deno.test("with a copy, a failed service goes to old code, and never meets that package again", async () => {
  using pair = new PackagedPair();
  pair.isBroken = true;
  assert.match(await pair.update(), /^exec:a fails/);
  assert.equal(
    pair.history.join("; "),
    "keep on nodeA; a on nodeA; revert on nodeA; exec:a to nodeB",
  );
  assert.deepEqual(pair.barred, []);

  pair.isBroken = false;
  assert.equal(await pair.update(), "");
  assert.equal(
    pair.history.join("; "),
    "exec:a to nodeA; a on nodeB; keep on nodeA; repair on nodeA",
  );
  assert.equal(pair.barred, undefined);
});

Deno.test("without a copy, a failed service stays, and old code is barred until it is mended", async () => {
  using pair = new PackagedPair();
  pair.hasRoom = false;
  pair.isBroken = true;
  for (const _ of ["at first", "when the command is repeated"]) {
    assert.match(await pair.update(), /^exec:a fails/);
    assert.doesNotMatch(pair.history.join(), /nodeB/);
    assert.deepEqual(pair.barred, ["nodeB"]);
  }

  pair.isBroken = false;
  assert.equal(await pair.update(), "");
  assert.equal(pair.barred, undefined);
});

for (const hasRoom of [true, false]) {
  Deno.test(`a power cut during dpkg ${hasRoom ? "lifts the bar" : "keeps the bar without a copy"}`, async () => {
    using pair = new PackagedPair();
    let during: unknown;
    pair.hasRoom = hasRoom;
    pair.onInstall = () => {
      during = pair.barred;
      pair.kill("nodeA");
    };
    assert.equal(await pair.update(), "nodeA has gone down");
    assert.deepEqual([during, pair.barred], [["nodeB"], hasRoom ? [] : ["nodeB"]]);
  });
}

Deno.test("if the standby dies during dpkg, the service keeps its new version", async () => {
  using pair = new PackagedPair();
  pair.onInstall = () => pair.kill("nodeB");
  assert.equal(await pair.update(), "nodeB has gone down");
  assert.equal(pair.history.join("; "), "keep on nodeA; a on nodeA");

  pair.onInstall = () => {};
  await pair.reviveOnceMissed();
  assert.equal(await pair.update(), "");
  assert.equal(pair.history.join("; "), "a on nodeB");
});

Deno.test("beside version 0.3.0, update refuses a service's packages, but no others", async () => {
  using pair = new PackagedPair();
  setNode(pair.node, "nodeA", { version: "0.3.0+a7993d6a" });
  assert.match(await pair.update(), /first upgrade pentad there/);
  assert.deepEqual(pair.history, []);

  pair.offered = ["pentad"];
  assert.equal(await pair.update(), "");
});
