/** The journal of the demo's web servers shows whether two ran at once. */
import assert from "node:assert/strict";
import { overlapsIn } from "../../mod/demo/web_server.ts";

Deno.test("overlapsIn() reports only web servers that ran at the same time", () => {
  const line = (time: number, node: string) => `${time} ${node} of-${node}\n`;
  const apart = [line(1, "a"), line(2, "a"), line(3, "b"), line(4, "b")].join("");
  assert.deepEqual(overlapsIn(apart), []);
  const together = [line(1, "a"), line(3, "b"), line(3, "a"), line(4, "b")].join("");
  assert.deepEqual(overlapsIn(together), ["a and b ran at the same time"]);
});
