/** Which network paths are reported, and when. */
import assert from "node:assert/strict";
import { PathWatch } from "../../../mod/daemon/network/path_watch.ts";

Deno.test("a path with a small MTU is reported once, and once more when it recovers", async () => {
  const takes: Record<string, number> = { "192.0.2.2": 9000, "192.0.2.3": 0 };
  const told: string[] = [];
  const members = [{ name: "nodeB", links: ["192.0.2.2:5405", "192.0.2.3:5404"] }];
  const watch = new PathWatch({
    members: () => [],
    tell: (text) => told.push(text),
    measure: (host) => Promise.resolve({ sends: 9000, takes: takes[host] ?? 0 }),
  });
  await watch.look(members);
  assert.deepEqual([watch.narrow, told], [[], []], "who does not answer is not narrow");
  takes["192.0.2.2"] = 1500;
  for (const _ of [1, 2]) await watch.look(members);
  assert.deepEqual(watch.narrow, [
    { node: "nodeB", link: "192.0.2.2:5405", sends: 9000, takes: 1500 },
  ]);
  takes["192.0.2.2"] = 0;
  await watch.look(members);
  assert.equal(watch.narrow.length, 1, "a host that is down says nothing of the path");
  takes["192.0.2.2"] = 9000;
  await watch.look(members);
  assert.deepEqual(watch.narrow, []);
  assert.equal(told.length, 2);
  assert.match(told[0] ?? "", /nodeB over 192\.0\.2\.2:5405 carries packets of up to 1500 bytes/);
});
