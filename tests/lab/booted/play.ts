/** Plays one scene from a protected site to a protected site, and gives the verdict. @module */
import { seconds } from "../../../scripts/bench/outage/table.ts";
import { printEvidence } from "./evidence.ts";
import { type SceneName, SCENES } from "./scenes.ts";
import { SERVICES } from "./services.ts";
import { type BootedSite, findNode, listServices } from "./site.ts";
import { type ClientGaps, Stage } from "./stage.ts";

export interface SceneResult {
  readonly name: SceneName;
  readonly gaps: ClientGaps;
  readonly writes: number;
  /** Empty if the scene has passed. */
  readonly complaints: readonly string[];
}

/** Progress goes to standard error, and so do the hosts' logs after a failure. */
export async function playScene(
  site: BootedSite,
  name: SceneName,
  round: number,
): Promise<SceneResult> {
  const log = (text: string) =>
    console.error(`${new Date().toISOString().slice(11, 19)} ${name}: ${text}`);
  const stage = new Stage({ site, round, log, ...await gatherServices(site) });
  const { gaps, complaints } = stage;
  try {
    log(`${stage.active} is active, at a load of ${Deno.loadavg()[0]?.toFixed(1)}`);
    await stage.untilServed();
    await SCENES[name].play(stage);
    await stage.conclude(SCENES[name].moves);
  } catch (error) {
    console.error(error);
    complaints.push(String(error).split("\n")[0] ?? "");
  } finally {
    await stage.stop();
  }

  if (complaints.length > 0) await printEvidence(site);
  return { name, gaps, complaints, writes: stage.writes };
}

/** Returns the line for a scene: its verdict, and each client's gap beside the plain server's. */
export function describeResult({ name, gaps, writes, complaints }: SceneResult): string {
  const times = Object.entries(gaps)
    .map(([client, ms]) => `${client} ${ms === Infinity ? "down" : `${seconds(ms)} s`}`);
  const facts = [[...times, `${writes} writes`].join(", "), ...complaints].join("; ");
  return `${complaints.length === 0 ? "ok    " : "FAILED"} ${name.padEnd(21)} ${facts}`;
}

/** Repairs what an earlier scene has left, and moves all services to one node. */
async function gatherServices(site: BootedSite) {
  await site.cutPower(...site.listResets());
  const status = await site.heal();
  const services = listServices(status);
  // The guest is the last service, and the slowest to move.
  const active = findNode(status, services.at(-1) ?? "nginx") ?? "nodeA";

  for (const service of services.filter((each) => findNode(status, each) !== active)) {
    await site.run(active, `${SERVICES[service].move} ${active}`);
    await site.until(
      `${service} moves`,
      async () => findNode(await site.heal(), service) === active,
    );
  }
  return { services, active };
}
