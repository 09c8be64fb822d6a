/** Each service's packages get their next version. `pentad update` must end as apt does on one server. @module */
import { prints, sees } from "../actions/action.ts";
import { finishAll } from "../bed/bed.ts";
import { FACTS } from "../services/all.ts";
import type { Side } from "../side.ts";
import type { Procedure, Scene } from "./procedure.ts";

export const APT_UPGRADE =
  "apt-get -qq update; apt-get -qy -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold dist-upgrade";

/** Restarts a server that its package has left running, as needrestart does. */
async function restartIfStale(side: Side): Promise<void> {
  const programs = await side.inspect(
    `for id in $(pgrep -x ${FACTS[side.service].program}); do readlink /proc/$id/exe || :; done`,
  );
  if (programs.includes("(deleted)")) await side.control("restart");
}

/** Installs whatever has been published on the plain server. */
export async function updatePlain({ bed, twins }: Scene): Promise<void> {
  await bed.shell("plain", APT_UPGRADE);
  await finishAll(twins.map(({ plain }) => restartIfStale(plain)));
}

/** Publishes the next version of each service. */
export async function publishNextVersions({ bed, twins }: Scene): Promise<void> {
  for (const { service } of twins) {
    for (const [name, edit] of Object.entries(FACTS[service].nextVersion.edits)) {
      await bed.repository.publish(name, edit);
    }
  }
}

/** From now on, compares which program answers, with which configuration and which data. */
export function probeVersions({ twins }: Scene): Promise<void> {
  return finishAll(twins.map((twin) => {
    const { program, nextVersion: { probes, conffile } } = FACTS[twin.service];
    return twin.addProbes("update", [
      prints(`tail -n 1 /proc/$(pgrep -ox ${program})/exe | grep -a ^release`),
      prints(`tail -n 1 ${conffile}`),
      ...probes.map((statement) => sees(statement)),
    ]);
  }));
}

export const UPDATE: Procedure = {
  endsCaveats: true,
  async run(scene) {
    const { bed, chosen, twins } = scene;
    // While a fault lasts, a refusal is likely, and must leave the plain server as it is.
    if (!bed.isHealthy) await chosen.command("pentad update --yes");

    await publishNextVersions(scene);
    await finishAll([chosen.command("pentad update --yes"), updatePlain(scene)]);
    for (const { pair } of twins) if (!pair.isProtected) await restartIfStale(pair);
    await probeVersions(scene);
  },
};
