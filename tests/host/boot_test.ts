/** What a real systemd starts at boot, in every way that it can, and what it does not start. */
import assert from "node:assert/strict";
import { SystemdHost, systemdHostMissing } from "../support/systemd_host.ts";
import { askBoot } from "../../mod/ha/agents/systemd/boot.ts";
import { readUnit, readUnits, SYSTEMCTL, unitFault } from "../../mod/ha/agents/systemd/unit.ts";

const missing = await systemdHostMissing();
if (missing !== null) console.log(`skipped  what systemd starts at boot: ${missing}`);

/** Each service runs until it is stopped; `$2` is the rest of its unit file. */
const SET_UP = `set -eu
cd /etc/systemd/system
unit() { printf '[Service]\\nExecStart=/bin/sleep 1000\\n%b' "$2" >"$1"; }
install() { printf "[Install]\\\\nWantedBy=$1.target\\\\n"; }
cat >/etc/fstab <<END
tmpfs /srv/data tmpfs defaults 0 0
tmpfs /srv/my-data tmpfs nofail 0 0
tmpfs /srv/by-hand tmpfs noauto 0 0
tmpfs /srv/on-use tmpfs noauto,x-systemd.automount 0 0
END
unit plain.service ''
unit timed.service ''
unit heard.service '[Install]\\nAlso=heard.socket\\n'
unit found.service ''
unit needed.service ''
unit upheld.service ''
unit named.service "[Install]\\nAlias=other.service\\n$(install multi-user)"
unit needs.service "[Unit]\\nRequires=needed.service\\n$(install multi-user)"
unit by-hand.service "[Unit]\\nWants=plain.service\\n"
unit enabled@.service "$(install multi-user)"
printf "[Timer]\\nOnBootSec=1h\\n$(install timers)" >timed.timer
printf "[Socket]\\nListenStream=/run/heard\\n$(install sockets)" >heard.socket
printf "[Path]\\nPathExists=/nonexistent\\n$(install paths)" >found.path
mkdir -p /opt/units /usr/lib/systemd/system/multi-user.target.wants multi-user.target.d
unit /opt/units/linked.service "$(install multi-user)"
unit /usr/lib/systemd/system/shipped.service ''
ln -s ../shipped.service /usr/lib/systemd/system/multi-user.target.wants/
printf '[Unit]\\nUpholds=upheld.service\\n' >multi-user.target.d/more.conf
systemctl link --runtime /opt/units/linked.service
systemctl enable timed.timer heard.socket found.path named.service needs.service enabled@1.service
systemctl start multi-user.target
`;

const UNITS: readonly (readonly [string, RegExp | null])[] = [
  ["srv-data.mount", /^local-fs.target starts "srv-data.mount" at boot.*"noauto".*fstab/],
  ["srv-my\\x2ddata.mount", /^local-fs.target starts "srv-my\\x2ddata.mount"/],
  ["srv-by\\x2dhand.mount", null],
  ["srv-on\\x2duse.mount", /^srv-on\\x2duse.automount starts.*replace "x-systemd.automount"/],
  ["plain.service", null],
  ["timed.service", /^timed.timer starts "timed.service".*disable --now timed.timer/],
  ["heard.service", /heard.socket starts "heard.service".*disable --now heard.socket/],
  ["found.service", /found.path starts "found.service"/],
  ["needed.service", /^needs.service starts "needed.service".*disable --now needs.service/],
  ["upheld.service", /^multi-user.target starts "upheld.service"/],
  ["shipped.service", /^multi-user.target starts "shipped.service".*multi-user.target.wants/],
  ["other.service", /would start it at boot/],
  ["enabled@1.service", /would start it at boot/],
  ["enabled@2.service", null],
  ["linked.service", null],
];

Deno.test(
  "units that systemd starts at boot are detected",
  { ignore: missing !== null },
  async (t) => {
    const given = Deno.makeTempDirSync({ prefix: "pentad-boot-test-" });
    const host = await SystemdHost.make({ given });
    const show = async (...units: readonly string[]) => {
      const { code, out } = await host.run(...SYSTEMCTL.show(...units));
      return { status: code, failure: null, output: out };
    };
    try {
      await host.must("sh", "-c", SET_UP);
      for (const [unit, fault] of UNITS) {
        await t.step(
          `${unit}: ${fault === null ? "not started at boot" : "started at boot"}`,
          async () => {
            const state = readUnit(await show(unit));
            assert.ok(!("why" in state), JSON.stringify(state));
            const why = unitFault(unit, state)?.why ??
              await new Promise<string | null>((done) =>
                askBoot(
                  (units, tell) => show(...units).then((seen) => tell(readUnits(seen))),
                  state,
                  done,
                )
              );
            if (fault === null) assert.equal(why, null);
            else assert.match(why ?? "", fault);
          },
        );
      }
    } finally {
      await host.close();
      Deno.removeSync(given, { recursive: true });
    }
  },
);
