/** A timer that follows the database, and logs each of its runs on the host that makes the run. @module */
import { locateJobRecord } from "../../../../mod/base/jobs/runs.ts";
import { STATE_FILES } from "../../../../mod/base/stored/state_files.ts";
import { findStem } from "../../../../mod/base/stored/stored_file.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";

const JOB = "tally.timer";
const PERIOD_SECONDS = 15;
const LOG = "/var/log/tally";
/** A sole owner claims its runs here, and the cluster's record follows later. */
const GRANT_NOTE = `/var/lib/pentad/${findStem(STATE_FILES.jobRuns)}/${JOB}.json`;

/**
 * A run may start late, so its own time does not tell which due time it stands for. It logs the time of
 * the latest claim too. The timer is enabled, so systemd starts it on both hosts unless pentad prevents that.
 */
export const INSTALL_JOB = String.raw`cat > /usr/local/bin/tally <<'END'
#!/bin/sh
[ -e ${LOG} ] || exit 0
started=$(date +%s%3N)
until record=$(cat /etc/pve/${locateJobRecord(JOB)}); do sleep 1; done
claim=$(echo "$record" | grep -shoP '"startedAt":\K\d+' - ${GRANT_NOTE} | sort -n | tail -n 1)
echo $started $claim >> ${LOG}; sync ${LOG}
END
chmod +x /usr/local/bin/tally; cd /etc/systemd/system
printf '%s\n' [Service] Type=oneshot ExecStart=/usr/local/bin/tally > tally.service
printf '%s\n' [Timer] OnCalendar=*:*:0/${PERIOD_SECONDS} AccuracySec=1s \
  [Install] WantedBy=multi-user.target > ${JOB}
systemctl enable ${JOB}`;

export interface JobRun {
  readonly node: NodeName;
  /** In milliseconds since 1970. */
  readonly startedAt: number;
  /** The number of the due time for which it ran. */
  readonly period: number;
}

/** Lets the job follow the database. It logs its runs from then on. */
export async function protectJob(site: BootedSite): Promise<void> {
  await site.run("nodeA", `pentad protect postgresql --job ${JOB} --yes`);
  for (const node of NODE_NAMES) await site.run(node, `touch ${LOG}; sync`);
}

/** Waits on the host for a further run, because frequent commands would overload that host. */
export async function awaitRun(site: BootedSite, node: NodeName, since: number): Promise<void> {
  const isNew = `set -- $(tail -n 1 ${LOG}) 0; [ $1 -ge ${since} ]`;
  await site.run(node, `until ${isNew}; do sleep 2; done`);
}

/** Returns the runs that a host has started since a time. */
export async function readRuns(site: BootedSite, node: NodeName, since: number): Promise<JobRun[]> {
  const lines = (await site.run(node, `cat ${LOG}`)).split("\n");
  return lines.map((line) => {
    const [startedAt = NaN, claimedAt = NaN] = line.split(" ").map(Number);
    return { node, startedAt, period: Math.floor(claimedAt / 1000 / PERIOD_SECONDS) };
  }).filter(({ startedAt }) => startedAt >= since);
}
