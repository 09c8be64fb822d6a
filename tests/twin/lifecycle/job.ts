/**
 * Each service gets a nightly backup. Its time never comes by the clock. In a night, pentad and each
 * host's own cron or systemd start what they would start at that time.
 *
 * @module
 */
import { APT } from "../actions/action.ts";
import { type Bed, findPeer, type Node, ONE_SERVER } from "../bed/bed.ts";
import type { Ledger } from "../ledger.ts";
import { judgeBackup, type Violation } from "../oracle.ts";
import { FACTS, type Service } from "../services/all.ts";
import type { Side } from "../side.ts";
import type { Twin } from "../twin.ts";
import type { Procedure } from "./procedure.ts";

/** Returns the job as `--job` takes it. */
export function nameJob(service: Service): string {
  const isTimer = FACTS[service].job.scheduler === "timer";
  return isTimer ? `backup-${service}.timer` : `/etc/cron.d/backup-${service}`;
}

/** Returns the script that installs the job on a host which lacks it. */
export function scriptJob(service: Service): string {
  const { scheduler, command } = FACTS[service].job;
  const name = `backup-${service}`;
  const program = `/usr/local/bin/${name}`;
  const month = (new Date().getMonth() + 6) % 12 + 1;
  const schedule = scheduler === "cron"
    ? `${APT} cron; echo '0 3 1 ${month} * root ${program}' > /etc/cron.d/${name}`
    : `cd /etc/systemd/system
      printf '%s\\n' [Timer] 'OnCalendar=*-${month}-1 3:00' [Install] WantedBy=multi-user.target > ${name}.timer
      printf '%s\\n' [Service] Type=oneshot ExecStart=${program} > ${name}.service
      systemctl -q enable --now ${name}.timer`;
  return `[ ! -e ${program} ] || exit 0
    printf '%s\\n' '#!/bin/sh' 'hostname >> /mnt/backup/${service}.runs' '${command}' |
      install /dev/stdin ${program}
    ${schedule}`;
}

/** Waits until a node's own scheduler has the job again. Its daemon sees to that just after `unprotect`. */
export function awaitRelease(bed: Bed, node: Node, service: Service): Promise<void> {
  const job = nameJob(service);
  return bed.expectTrue(
    node,
    job.endsWith(".timer") ? `systemctl is-active ${job}` : `! grep pentad ${job}`,
  );
}

export const JOB: Procedure = {
  isPerService: true,
  isSeamless: true,
  async run({ bed, chosen: twin }) {
    const { service, pair } = twin;
    const script = scriptJob(service);
    await twin.doToBoth(
      "the job",
      (side) => side.isProtected ? side.onEachHost(script) : side.shell(script),
    );
    const command = `pentad protect ${service} --job ${nameJob(service)} --yes`;
    twin.hasJob = !pair.isProtected || await bed.inTurn(() => twin.command(command)) !== null;
  },
};

/** Lets a night pass on both sides, and returns what is wrong with the pair's backup. */
export async function passNight(bed: Bed, twin: Twin): Promise<Violation[]> {
  if (!twin.hasJob || !twin.isDue || twin.pair.isUnmanaged) return [];
  const [wrong] = await runBackup(bed, twin.plain, twin.plainLedger);
  if (wrong !== undefined) throw new Error(`On the plain ${twin.service}, ${wrong.text}`);
  return await runBackup(bed, twin.pair, twin.ledger);
}

async function runBackup(bed: Bed, side: Side, ledger: Ledger): Promise<Violation[]> {
  const { service } = side;
  const host = await side.findHost();
  const expected = [...ledger.acknowledged];
  const runs = `/mnt/backup/${service}.runs`;
  await bed.rack.must(host, `: > ${runs}`);

  const command = `pentad job run backup-${service}`;
  if (side.isProtected) await bed.run(host, command);
  for (const each of host === "plain" ? [host] : [host, findPeer(host)]) {
    if (bed.rack.isOn(each)) await bed.run(each, `${ONE_SERVER}/${command}`);
  }

  const { out } = await bed.rack.run(host, `wc -l < ${runs}; ${FACTS[service].job.list}`);
  return judgeBackup(service, { runs: parseInt(out), expected, listed: out });
}
