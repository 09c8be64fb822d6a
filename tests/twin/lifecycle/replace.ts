/** The standby is lost for good, and a new machine takes its name, as docs/members.md describes. @module */
import { APT } from "../actions/action.ts";
import { type Bed, findPeer, type Node } from "../bed/bed.ts";
import { PRELOAD_DRBD } from "../bed/shared_disk.ts";
import { endure, gather } from "../faults.ts";
import { FACTS } from "../services/all.ts";
import { scriptJob } from "./job.ts";
import type { Procedure } from "./procedure.ts";
import { APT_UPGRADE } from "./update.ts";

/** Lets root on the surviving node log in to a new one. Returns the command that makes that a member. */
export async function prepareDeploy(bed: Bed, node: Node): Promise<string> {
  await bed.shell(
    findPeer(node),
    `${APT} openssh-client; rm -f /root/.ssh/known_hosts
    [ -e /root/.ssh/id_ed25519 ] || ssh-keygen -qt ed25519 -N '' -f /root/.ssh/id_ed25519
    cp /root/.ssh/id_ed25519.pub /given/key`,
  );
  await bed.shell(
    node,
    `${APT} openssh-server; systemctl -q enable --now ssh
    install -Dm 600 /given/key /root/.ssh/authorized_keys
    echo ${PRELOAD_DRBD} >> /etc/environment`,
  );
  const key = await bed.shell(node, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key");
  return `pentad deploy ${node} --replace --fingerprint ${key.split(" ")[1]}`;
}

export const REPLACE: Procedure = {
  endsCaveats: true,
  canLast: true,
  async run(scene) {
    const { bed, twins, chosen, standby } = scene;
    await gather(scene);
    await bed.cutPower(standby);
    await endure(scene, "while the standby is gone");

    await bed.renew(standby);
    await bed.shell(standby, APT_UPGRADE);
    for (const { service, pair, hasJob } of twins) {
      await bed.shell(standby, `systemctl -q enable --now ${FACTS[service].units[0]}`);
      if (hasJob && pair.isProtected) await bed.shell(standby, scriptJob(service));
    }
    if (await chosen.command(await prepareDeploy(bed, standby)) !== null) return;
    for (const twin of twins) twin.isBroken = true;
  },
};
