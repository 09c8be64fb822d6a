/** When the notifier asks the node for its targets, and what it does when one of them fails. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { Notifier } from "../../../mod/api/notify/notifier.ts";
import { NOTIFICATIONS_FILE } from "../../../mod/operations/files/notification_targets.ts";
import { warningsOf } from "../../../mod/explain/mod.ts";
import { FakeNode } from "../fakes/fake_node.ts";

Deno.test("without targets, the notifier polls the node only after the configuration has changed", async () => {
  const node = new FakeNode();
  const [contents, stamp] = [node.contents.bind(node), node.stamp()];
  let polls = 0;
  node.stamp = () => ({ ...stamp, version: node.index });
  node.contents = (asks) => {
    polls++;
    return contents(asks);
  };
  const notifier = new Notifier(node);
  // Without its timer, the notifier looks only when it is told to.
  notifier.close();
  const pollsInTwoLooks = async () => {
    polls = 0;
    await notifier.look();
    await notifier.look();
    return polls;
  };
  assert.equal(await pollsInTwoLooks(), 1);
  node.put("other", "text");
  assert.equal(await pollsInTwoLooks(), 1);
  node.put(NOTIFICATIONS_FILE, "script: quiet\n\tcommand /bin/true\n");
  assert.deepEqual([await pollsInTwoLooks(), await pollsInTwoLooks()], [2, 2]);
});

Deno.test("a failed delivery is a warning until the target works or is changed", async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-notify-" });
  const node = new FakeNode();
  const [overview, stamp] = [node.overview(), node.stamp()];
  node.overview = () => ({ ...overview, dc: overview.node?.name ?? null });
  node.stamp = () => ({ ...stamp, version: node.index });
  const app = createApp(node);
  const warned = async () =>
    warningsOf(await (await app.request("/v1/status")).json())
      .filter(({ code }) => code === "notify.not-sent").map(({ what }) => what);
  const define = (file: string) =>
    node.put(NOTIFICATIONS_FILE, `script: pager\n\tcommand test -e ${file}\n\tdaily 00:00\n`);
  const failed = ['notification "pager" could not be sent: test exited with 1'];
  const notifier = new Notifier(node);
  notifier.close();
  try {
    define(`${folder}/first`);
    await notifier.look();
    assert.deepEqual(await warned(), failed);
    define(`${folder}/second`);
    assert.deepEqual(await warned(), []);
    await notifier.look();
    assert.deepEqual(await warned(), failed, "a changed target is tried without the usual delay");
    Deno.writeTextFileSync(`${folder}/second`, "");
    await app.request("/v1/notifications/pager/test", { method: "POST" });
    assert.deepEqual(await warned(), []);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("the notifier lists the resources only if they may have changed", async () => {
  const node = new FakeNode();
  const [overview, resources] = [node.overview(), node.resources.bind(node)];
  node.overview = () => ({ ...overview, dc: overview.node?.name ?? null });
  node.put(NOTIFICATIONS_FILE, "script: quiet\n\tcommand /bin/true\n");
  const listedAt: (string | null)[] = [];
  node.resources = () => {
    listedAt.push(node.resourcesStamp());
    return resources();
  };
  const notifier = new Notifier(node);
  notifier.close();
  for (const stamp of ["first", "first", "second", null, null]) {
    node.resourcesStamp = () => stamp;
    await notifier.look();
  }
  assert.deepEqual(listedAt, ["first", "second", null, null]);
});

Deno.test("a target with only=bad hears of a service that is down, but not of a mere risk", async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-notify-" });
  const node = new FakeNode();
  const [overview, realNow] = [node.overview(), Date.now];
  node.overview = () => ({ ...overview, dc: overview.node?.name ?? null, low_space: ["nodeA"] });
  node.resourcesStamp = () => null;
  node.put(NOTIFICATIONS_FILE, `script: pager\n\tcommand tee -a ${folder}/sent\n\tonly bad\n`);
  Deno.writeTextFileSync(`${folder}/sent`, "");
  const notifier = new Notifier(node);
  notifier.close();
  let now = realNow();
  const sentAfter = async (seconds: number) => {
    for (const end = now + 1000 * seconds; now < end; now += 5000) await notifier.look();
    return Deno.readTextFileSync(`${folder}/sent`);
  };

  Date.now = () => now;
  try {
    assert.equal(await sentAfter(90), "");
    const web = { id: "exec:web", wanted: "started", node: null, reason: "", detail: "" } as const;
    node.document.resources = [{ ...web, state: "recovery" }];
    assert.match(await sentAfter(20), /web is in state recovery/);
  } finally {
    Date.now = realNow;
    Deno.removeSync(folder, { recursive: true });
  }
});
