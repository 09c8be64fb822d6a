/** When the notifier asks the node for its targets. */
import assert from "node:assert/strict";
import { Notifier } from "../../../mod/api/notify/notifier.ts";
import { NOTIFICATIONS_FILE } from "../../../mod/api/notify/targets.ts";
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
