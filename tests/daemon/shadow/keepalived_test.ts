/**
 * `pentad shadow` beside a real keepalived on two hosts: a drain, a failback, and a node failure.
 */
import assert from "node:assert/strict";
import { type ForeignHost, hostsMissing, reportOf, withHosts } from "./foreign_hosts.ts";

const MISSING = await hostsMissing(["keepalived"]);
if (MISSING !== null) console.log(`skipped: a shadow of keepalived: ${MISSING}`);

function configure(host: ForeignHost, address: string, priority: number): string {
  const path = `${host.folder}/keepalived.conf`;
  Deno.writeTextFileSync(
    path,
    `vrrp_instance front {\n  interface eth0\n  virtual_router_id 7\n  priority ${priority}\n` +
      `  advert_int 1\n  virtual_ipaddress {\n    ${address}/24\n  }\n}\n`,
  );
  return path;
}

Deno.test({
  name: "the shadow report agrees with what keepalived did",
  ignore: MISSING !== null,
  fn: () =>
    withHosts(["lb1", "lb2"], async ([lb1, lb2], network) => {
      assert.ok(lb1 !== undefined && lb2 !== undefined);
      const address = network.address(99);
      const files = [configure(lb1, address, 150), configure(lb2, address, 100)] as const;
      const run = (host: ForeignHost, file: string) =>
        host.start("keepalived", "-n", "-l", "-f", file);
      const [has, lacks] = [new RegExp(`"${address}":\\["lb`), new RegExp(`"${address}":\\[\\]`)];
      run(lb1, files[0]);
      lb1.shadow(files[0]);
      // Otherwise the second host might be faster, and be the first to have the address.
      await lb1.sees(has);
      run(lb2, files[1]);
      const last = lb2.shadow(files[1]);
      await lb2.sees(lacks);
      await lb1.powerCut();
      await lb2.sees(has);
      last.kill("SIGTERM");
      assert.equal((await last.status).code, 0, lb2.log());
      const death = (await reportOf([lb1, lb2])).at(-1);
      assert.equal(death?.nodes.at(-1)?.to, "lost");
      const [service] = death?.services ?? [];
      assert.deepEqual(
        [service?.id, service?.to, service?.pentad?.node, service?.verdict],
        ["ip:front", ["lb2"], "lb2", "same"],
      );
    }),
});
