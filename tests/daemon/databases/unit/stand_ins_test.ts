/** The stand-ins and the servers' environment, under systemd and with the scripts of Debian's packages. */
import assert from "node:assert/strict";
import { isSkipped, programsMissing } from "../../../support/skip.ts";
import { SystemdHost, systemdHostMissing } from "../../../support/systemd_host.ts";

const NAME = "a database's units refuse what they cannot do, and keep the writer's environment";
const MISSING = programsMissing("pg_ctlcluster", "mariadb-backup", "redis-server") ??
  await systemdHostMissing();
const SOURCES = `${import.meta.dirname}/../../../../mod`;

/** Runs the daemon's code on the host. */
function evaluate(host: SystemdHost, code: string): Promise<string> {
  const program = `import { StandIns } from "/given/daemon/databases/unit/stand_ins.ts";
    import { ServerEnvironment } from "/given/daemon/databases/unit/environment.ts";
    console.log(await ${code});`;
  return host.must("/root/deno", "eval", program);
}

async function checkStandIns(host: SystemdHost): Promise<void> {
  const sh = (script: string) => host.must("sh", "-ec", script);
  const version = await sh("ls /etc/postgresql | tail -n 1");
  const units = ["mariadb", "redis-server", `postgresql@${version}-main`];
  const databases = JSON.stringify(units.map((unit, at) => ({ name: `db${at}`, unit })));
  const guard = () => evaluate(host, `new StandIns().keep(${databases})`);
  await sh(`rm -f /usr/sbin/policy-rc.d /etc/systemd/system/redis.service
    systemctl mask ${units.join(" ")}; systemctl start postgresql`);
  await guard();

  for (const unit of [...units, "mysql", "mysqld", "redis", "postgresql"]) {
    for (const verb of ["stop", "restart", ...unit === "postgresql" ? [] : ["start"]]) {
      const { code, err } = await host.run("systemctl", verb, unit);
      assert.notEqual(code, 0, `${verb} ${unit}`);
      assert.match(err, /pentad-ha-restart-ocf:db\d--or--pentad-service-unmanage-db\d/);
    }
  }

  // The packages' scripts fail if one of these does. The policy starts nothing that is disabled.
  await sh(`invoke-rc.d mysql stop; invoke-rc.d postgresql start; systemctl reload postgresql
    deb-systemd-invoke stop 'postgresql@${version}-*'; invoke-rc.d no-such-service start`);

  await sh(`mv /usr/sbin/policy-rc.d /root/; ln -s /bin/true /usr/sbin/policy-rc.d`);
  await guard();
  await sh("invoke-rc.d mysql stop; mv /root/policy-rc.d /usr/sbin/; ! systemctl stop mariadb");

  await evaluate(host, "new StandIns().keep([])");
  await sh(`systemctl is-active postgresql; systemctl stop postgresql ${units.join(" ")}`);
  assert.equal(await sh("ls /run/systemd/system.control; find /usr/sbin -name 'policy-rc*'"), "");
}

async function checkEnvironment(host: SystemdHost): Promise<void> {
  const sh = (script: string) => host.must("sh", "-ec", script);
  const call = (unit: string, method: string) =>
    evaluate(host, `new ServerEnvironment("${unit}").${method}`);
  const show = (unit: string) =>
    sh(`systemctl unmask ${unit}; systemctl show --value -p Environment ${unit}`);

  await sh("ln -sf /usr/share/zoneinfo/UTC /etc/localtime");
  await call("mariadb", 'adopt("America/New_York")');
  assert.equal(await call("mariadb", "refresh()"), "America/New_York");
  assert.equal(await show("mariadb"), "TZ=America/New_York");

  await sh("rm /etc/localtime; cp /usr/share/zoneinfo/Asia/Tokyo /etc/localtime");
  assert.equal(await call("mariadb", "refresh()"), "JST-9");
  assert.equal(await show("mariadb"), "");

  await call("redis-server", 'adopt("xx_XX.UTF-8")');
  assert.equal(await call("redis-server", "refresh()"), "xx_XX.UTF-8");
  assert.equal(await show("redis-server"), "", "Redis would not start with a missing locale");
}

Deno.test(NAME, { ignore: isSkipped(NAME, MISSING) }, async () => {
  const host = await SystemdHost.make({ given: SOURCES });
  try {
    await Deno.copyFile(Deno.execPath(), host.resolvePath("/root/deno"));
    await checkStandIns(host);
    await checkEnvironment(host);
  } finally {
    await host.close();
  }
});
