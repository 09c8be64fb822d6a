/** If the host cannot check a resource, the resource does not count as failed. */
import assert from "node:assert/strict";

const MAIN = new URL("./scarce_monitor_main.ts", import.meta.url).pathname;

Deno.test("a check that runs out of descriptors is not a failure, and works once one is free", async () => {
  const { stdout, stderr } = await new Deno.Command("/bin/sh", {
    args: [
      "-c",
      'ulimit -n 128; exec "$@"',
      "sh",
      Deno.execPath(),
      "run",
      "-A",
      "--no-check",
      MAIN,
    ],
  }).output();
  const text = new TextDecoder().decode(stdout);
  assert.notEqual(text, "", new TextDecoder().decode(stderr));
  const { unable, later, unseen, seen } = JSON.parse(text);
  assert.equal(unable.state, "running");
  assert.match(unable.why, /^it runs, but its check cannot be started on this host: /);
  assert.equal(later, null);
  assert.equal(unseen.present, null);
  assert.match(unseen.why, /^cannot read the addresses: /);
  assert.equal(seen, true);
});
