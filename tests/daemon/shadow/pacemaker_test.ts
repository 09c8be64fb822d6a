/**
 * `pentad shadow` beside a real Pacemaker on two hosts: a drain, a failback, and a node failure.
 * PENTAD_TEST_SHADOW_MINUTES: the idle time, half before the drain and half after it.
 */
import assert from "node:assert/strict";
import { pause } from "../../support/local_cluster.ts";
import { hostsMissing, reportOf, withHosts } from "./foreign_hosts.ts";
import { formPacemaker, PACEMAKER } from "./pacemaker_hosts.ts";

const MISSING = await hostsMissing(PACEMAKER);
if (MISSING !== null) console.log(`skipped: a shadow of Pacemaker: ${MISSING}`);
const QUIET_MS = 60_000 * Number(Deno.env.get("PENTAD_TEST_SHADOW_MINUTES") ?? 0) / 2;

Deno.test({
  name: "the shadow report agrees with what Pacemaker did",
  ignore: MISSING !== null,
  fn: () =>
    withHosts(["old1", "old2"], async (hosts, network) => {
      await formPacemaker(hosts, network);
      const shadows = hosts.map((host) => host.shadow("/var/lib/pacemaker/cib/cib.xml"));
      const [observer] = hosts;
      assert.ok(observer !== undefined);
      await observer.sees(/"old1":"online","old2":"online"},"services":{"vip":\["old/);
      const before = /"vip":\["(old\d)"\]/.exec(Deno.readTextFileSync(observer.journal))?.[1] ?? "";
      const [busy, idle] = before === "old1" ? hosts : hosts.toReversed();
      assert.ok(busy !== undefined && idle !== undefined);
      const standby = (value: string) =>
        idle.retried("crm_attribute", "--node", busy.name, "--name", "standby", "--update", value);
      await pause(QUIET_MS);
      await standby("on");
      await busy.sees(new RegExp(`"vip":\\["${idle.name}"\\]`));
      await standby("off");
      await busy.sees(new RegExp(`"idle".*\n(.*\n)*.*"old1":"online","old2":"online"`));
      await pause(QUIET_MS);
      await idle.powerCut();
      await busy.sees(new RegExp(`"${idle.name}":"lost".*"vip":\\["${busy.name}"\\]`));
      const last = shadows[hosts.indexOf(busy)];
      last?.kill("SIGTERM");
      assert.equal((await last?.status)?.code, 0, busy.log());
      const incidents = await reportOf(hosts);
      if (QUIET_MS > 0) console.log(JSON.stringify(incidents, null, 1));
      const death = incidents.at(-1);
      assert.ok(death?.nodes.some(({ node, to }) => node === idle.name && to === "lost"));
      const [service] = death?.services ?? [];
      assert.deepEqual(
        [service?.id, service?.to, service?.pentad?.node, service?.verdict],
        ["ip:vip", [busy.name], busy.name, "same"],
      );
    }),
});
