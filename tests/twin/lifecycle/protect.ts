/** Protection begins, changes and ends. One server just goes on serving. @module */
import { configure, inOrder, reload, sees, shell } from "../actions/action.ts";
import { type Bed, NODES } from "../bed/bed.ts";
import { FACTS } from "../services/all.ts";
import { awaitRelease, nameJob, scriptJob } from "./job.ts";
import type { Procedure } from "./procedure.ts";

/** Deletes what an earlier protection has kept, as the manual and `unprotect` tell their reader to. */
async function deleteLeftovers(bed: Bed): Promise<void> {
  const places = ["/var/www", "/etc/nginx", "/srv/media"]
    .flatMap((path) => [`${path}.before-pentad`, `${path}.set-aside`]);
  for (const node of NODES) {
    await bed.shell(node, `rm -rf /var/lib/pentad-disks/nginx.img ${places.join(" ")}`);
  }
  // The shared device plays the content of those volumes.
  await bed.shell("nodeA", "blkdiscard --force --zeroout /dev/drbd200");
}

export const PROTECT: Procedure = {
  isPerService: true,
  async run({ bed, chosen: twin, standby }) {
    const { service, hasJob } = twin;
    if (service === "nginx" && twin.protectOptions !== "" && bed.isHealthy) {
      await deleteLeftovers(bed);
    }
    if (hasJob && bed.isHealthy) await bed.shell(standby, scriptJob(service));

    const job = hasJob ? `--job ${nameJob(service)}` : "";
    const own = `${FACTS[service].protectOptions} ${service === "nginx" ? bed.zoneWaiver : ""}`;
    const options = `${own} --address ${bed.address(service)}/24 ${job}`;
    const said = await bed.inTurn(() => twin.command(`pentad protect ${service} ${options} --yes`));
    twin.protectOptions = options;
    twin.pair.isProtected = said !== null;
    twin.isBroken = said === null;
  },
};

/** A script repeats the original command, which must not even restart the server. */
export const PROTECT_AGAIN: Procedure = {
  isPerService: true,
  isSeamless: true,
  async run({ bed, chosen: twin }) {
    const { service, pair, protectOptions } = twin;
    const readPid = () => pair.inspect(`pgrep -ox ${FACTS[service].program}`);
    const before = await readPid();
    await bed.inTurn(() => twin.command(`pentad protect ${service} ${protectOptions} --yes`));
    if (await readPid() !== before) await twin.fail("a repeated protect has restarted it");
  },
};

/** nginx gets a further directory. */
export const CHANGE: Procedure = {
  isPerService: true,
  async run({ bed, chosen: twin }) {
    if (twin.service !== "nginx") return;
    await twin.doToBoth("a new directory", shell("mkdir -p /srv/media; echo 1 >> /srv/media/logo"));
    await bed.inTurn(() => twin.command("pentad protect nginx --data /srv/media --yes"));
    await twin.doToBoth(
      "a new location",
      inOrder(
        shell("rm -f /etc/nginx/shop.d/media.conf; echo 2 >> /srv/media/logo"),
        configure("media", "location /media/ { alias /srv/media/; }"),
        reload,
      ),
    );
    await twin.addProbes("change", [sees("GET /media/logo")]);
  },
};

export const UNPROTECT: Procedure = {
  isPerService: true,
  endsCaveats: true,
  async run({ bed, chosen: twin, active }) {
    const said = await bed.inTurn(() => twin.command(`pentad unprotect ${twin.service} --yes`));
    twin.pair.home = active;
    twin.pair.isProtected = false;
    twin.past = {};
    twin.isBroken = said === null;
    if (twin.hasJob && !twin.isBroken) await awaitRelease(bed, active, twin.service);
  },
};
