/** Which settings of Redis reach a follower, and how its files are read. */
import assert from "node:assert/strict";
import {
  beginChanges,
  listDifferences,
  trackChanges,
} from "../../../../mod/daemon/databases/redis/changes.ts";
import {
  collectSettings,
  parseDirectives,
  readConfig,
} from "../../../../mod/daemon/databases/redis/config.ts";
import { listRequirements } from "../../../../mod/daemon/databases/redis/inspection.ts";
import { recallMarker } from "../../../../mod/daemon/databases/redis/state.ts";

function parse(text: string) {
  return collectSettings(parseDirectives(text.replaceAll(";", "\n")));
}

Deno.test("a line of redis.conf is split as Redis splits it", () => {
  for (
    const [line, password] of [
      ["requirepass a#b", "a#b"],
      ['\tREQUIREPASS\t"a \\"n\\xc3\\xa9\\" \\\\"  \r\n', 'a "né" \\'],
      ["requirepass 'it\\'s \\n'", "it's \\n"],
      ['requirepass a;requirepass ""', ""],
      ["requirepass 1gb; # requirepass b", "1gb"],
    ] as const
  ) assert.equal(parse(line).get("requirepass"), password);
});

Deno.test("the later change decides whether a follower gets the writer's value", () => {
  // Each step is the writer's "running values|files".
  const cases: readonly [steps: string[], follower: string, shared: string, separate: string][] = [
    [["hz 1|hz 1"], "hz 9", "hz", ""],
    [["hz 1|hz 1", "hz 2|hz 1"], "hz 1", "hz", "hz"],
    [["hz 1|hz 1", "hz 2|hz 1", "hz 2|hz 2"], "hz 1", "hz", "hz"],
    [["hz 1|hz 1", "hz 2|hz 1", "hz 2|hz 3"], "hz 3", "", ""],
    [["hz 1|hz 1", "hz 1|hz 3", "hz 2|hz 3"], "hz 3", "hz", "hz"],
    [["hz 1|hz 1", "hz 1|"], "hz 10", "", ""],
    [["replica-priority 1|", "replica-priority 1|slave-priority 2"], "replica-priority 2", "", ""],
    [["user a on|"], "", "user a", "user a"],
    [["user a on|user a on", "|user a on"], "user a on", "user a", "user a"],
    [["|", "|user a on"], "user a on", "", ""],
    [["bind a;masterauth a|", "bind b;masterauth b|"], "bind c;masterauth c", "", ""],
  ];
  for (const [steps, follower, ...expected] of cases) {
    const seen = steps.map((step) => step.split("|")).map(([live = "", written = ""]) => ({
      run: "",
      live: parse(live),
      written: parse(written),
    }));
    const [first = assert.fail(), last = assert.fail()] = [seen[0], seen.at(-1)];
    const changes = seen.reduce(trackChanges, beginChanges(first, first.written));
    const carried = [true, false].map((isShared) =>
      listDifferences({ live: last.live, changes, isShared }, parse(follower)).join()
    );
    assert.deepEqual(carried, expected, steps.join());
  }
});

Deno.test("included files, modules and certificates outside the shared directory are required", async () => {
  const folder = await Deno.makeTempDir();
  try {
    const shared = `${folder}/etc`;
    await Deno.mkdir(shared);
    await Deno.writeTextFile(`${shared}/main`, `include "${folder}/*.conf"\n`);
    await Deno.writeTextFile(`${folder}/a.conf`, "loadmodule /x/saved.so 1\n");
    await Deno.writeTextFile(`${folder}/a.conf.old`, "loadmodule /x/unsaved.so\n");
    const config = await readConfig(`${shared}/main`, Deno.readTextFile);
    assert.equal(config.settings.get("bind"), "* -::*");
    const live = parse(`tls-cert-file /x/cert;tls-key-file ${shared}/key;tls-ca-cert-file ""`);
    const changes = beginChanges({ run: "", live, written: config.settings }, config.settings);
    const modules = ["/x/saved.so", "/x/unsaved.so"];
    const found = listRequirements({
      config,
      live,
      changes,
      isShared: true,
      shared,
      modules,
      lacking: [],
      configFault: null,
      areAccountsSaved: true,
    });
    assert.deepEqual(
      found.map((each) => "path" in each ? each.path : "key" in each && each.key),
      [
        `${folder}/a.conf`,
        `${shared}/key`,
        "/x/cert",
        ...modules,
        "module:/x/unsaved.so",
        "durability",
      ],
    );
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("a deleted marker never vouches for data that was replaced", () => {
  const marker = { id: "a", epoch: 1, origin: 1, index: 9, stream: "s", offset: 5 };
  const same = { run_id: "r", master_replid: "s", role: "slave", repl_backlog_active: "1" };
  const describe = (changed = {}) => ({
    info: new Map(Object.entries({ ...same, ...changed })),
    marker: null,
    hasFunctions: true,
  });
  const before = { ...describe(), marker };
  assert.equal(recallMarker(describe(), before), marker);
  for (
    const changed of [{ run_id: "x" }, { master_replid: "x" }, { repl_backlog_active: "0" }, {
      loading: "1",
    }]
  ) {
    assert.equal(recallMarker(describe(changed), before), null);
  }
});
