/** A power cut at each stage of an update. The same command must then end as apt does on one server. @module */
import { type Round, type Stage, STAGES } from "../../../mod/operations/update/round.ts";
import { findNode } from "../../../mod/operations/update/stage.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { type Bed, COMMAND_LIMIT_S, findPeer, type Node, NODES, UNSTEADY } from "../bed/bed.ts";
import { cutPower, endure } from "../faults.ts";
import type { Procedure, Scene } from "./procedure.ts";
import { publishNextVersions } from "./update.ts";
import {
  ASK_FOR_REBOOT,
  completeReboots,
  defineNextVersionCase,
  LIBRARY,
  readOpenUpdate,
  rejoin,
  runUpdate,
} from "./update_cases.ts";

export interface PowerCut {
  readonly stage: Stage;
  /** The node that the stage is about, and the one that loses power, by their roles at the start. */
  readonly of: "active" | "standby";
  readonly victim: "active" | "standby";
}

export function definePowerCut(cut: PowerCut): Procedure {
  return defineNextVersionCase((scene) => cutDuringUpdate(scene, cut));
}

async function cutDuringUpdate(scene: Scene, { stage, of, victim }: PowerCut): Promise<void> {
  const { bed } = scene;
  const node = scene[victim];
  // dpkg is to lose its power in the middle of its work.
  const pause = `hook preinst '[ $(hostname) != ${scene[of]} ] || [ ! -e /given/pause ] ||
    { sync -f /; rm /given/pause; until [ -e /given/resume ]; do sleep 0.2; done; }'`;
  await publishNextVersions(scene);
  if (stage === "apply") await bed.repository.publish("nginx", `stamp usr/sbin/nginx; ${pause}`);
  await bed.repository.publish(
    LIBRARY,
    stage === "install" ? pause : stage === "reboot" ? ASK_FOR_REBOOT : ":",
  );
  for (const each of NODES) {
    await bed.shell(each, "rm -f /etc/dpkg/dpkg.cfg.d/unsafe-io /given/resume; touch /given/pause");
  }

  const first = bed.run(findPeer(node), "pentad update --yes", 4 * COMMAND_LIMIT_S);
  await awaitStage(bed, scene[of], stage);
  if (stage === "install" || stage === "apply") {
    await bed.expectTrue("client", "[ ! -e /given/pause ]");
  }
  // A host that has just shut down has nothing left to flush.
  await (stage === "reboot" ? bed.cutPower(node) : cutPower(scene, node));
  await bed.shell("client", "touch /given/resume");
  await until(`${node} is missed`, COMMAND_LIMIT_S, async () => {
    await completeReboots(bed);
    return (await bed.readStatus(findPeer(node)))?.nodes.some(({ state }) => state === "down") ??
      false;
  });
  if (stage === "apply" || stage === "install") await endure(scene, `while ${node} has no power`);

  await rejoin(bed, node);
  await until("the first update has ended", 3 * COMMAND_LIMIT_S, async () => {
    await completeReboots(bed);
    return await readOpenUpdate(bed) === null;
  });
  scene.observer.say((await first).err);

  // An update rightly moves nothing to a node with three power cuts in the last ten minutes.
  await until(`${node} counts again`, UNSTEADY.withinMs / 1000, () => !bed.isUnsteady(node));
  await runUpdate(scene);
}

/** A stage may last less than one look, so a later one counts too. */
async function awaitStage(bed: Bed, node: Node, wanted: Stage): Promise<void> {
  const rank = (stage: Stage) => Object.keys(STAGES).indexOf(stage);
  const isOfAll = rank(wanted) <= rank("plan") || rank(wanted) >= rank("spread");
  let hasBegun = false;
  await until(`the stage ${wanted} of ${node}`, 2 * COMMAND_LIMIT_S, async () => {
    const operation = await readOpenUpdate(bed);
    if (!operation?.state) return operation !== undefined && hasBegun;
    hasBegun = true;

    const round = operation.state as Round;
    if (round.stage === "reboot" && round.rolling === null) return false;
    if (!isOfAll && round.outcome.updated.includes(node)) return true;
    return (isOfAll || findNode(round) === node) && rank(round.stage) >= rank(wanted);
  });
}
