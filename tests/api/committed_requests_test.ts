/** Which requests count as a retry of the one that caused a transaction. */
import assert from "node:assert/strict";
import { type Asked, CommittedRequests, REMEMBERED_MAX } from "../../mod/api/committed_requests.ts";

const FIRST: Asked = {
  request: { method: "PATCH", url: "http://one/v1/ha/rules/near" },
  query: {},
  body: { nodes: ["a", "b"], properties: { x: "1", y: "2" } },
  requestId: "00000000000000aa",
};
const OTHER = { ...FIRST, body: {} };
const REUSED = /request 00000000000000aa has already made another change/;

Deno.test("a retry may differ in the host name and in the order of keys, and in nothing else", async () => {
  const committed = new CommittedRequests();
  await committed.claim(FIRST, 7);
  const differences: readonly Partial<Asked>[] = [
    { request: { ...FIRST.request, method: "DELETE" } },
    { request: { ...FIRST.request, url: "http://one/v1/ha/rules/far" } },
    { query: { force: "true" } },
    { body: { nodes: ["b", "a"], properties: { x: "1", y: "2" } } },
  ];
  for (const each of differences) {
    await assert.rejects(committed.claim({ ...FIRST, ...each }, 7), REUSED);
  }
  const request = { ...FIRST.request, url: "http://two/v1/ha/rules/near" };
  const body = { properties: { y: "2", x: "1" }, nodes: ["a", "b"] };
  await assert.doesNotReject(committed.claim({ ...FIRST, request, body }, 7));
});

Deno.test("of two concurrent requests, the one that is answered first owns the transaction", async () => {
  const committed = new CommittedRequests();
  const claims = await Promise.allSettled([FIRST, OTHER].map((each) => committed.claim(each, 7)));
  assert.deepEqual(claims.map(({ status }) => status), ["fulfilled", "rejected"]);
});

Deno.test("the oldest request is forgotten when the limit is reached", async () => {
  const committed = new CommittedRequests();
  for (let index = 0; index <= REMEMBERED_MAX; index++) await committed.claim(FIRST, index);
  await assert.rejects(committed.claim(OTHER, 1), REUSED);
  await assert.doesNotReject(committed.claim(OTHER, 0));
});
