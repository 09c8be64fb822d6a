/** Hands a compose project to its administrator, with its volumes bound to the store. Pure. @module */
import { storeCall } from "../../../ha/agents/container/store.ts";
import type { Asking } from "../../calls.ts";
import type { GroupHandover } from "../group/handover.ts";
import type { Transfer } from "../handover/handover.ts";
import type { Plan, Service } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { DONE } from "../task.ts";
import { type Details, detailsOf, findOutside, type Survey, surveyProject } from "./details.ts";
import { projectWords } from "./location.ts";
import { HALT, RESUME } from "./scripts.ts";
import { archiveTask, reclaimTask, revisionTask, storeOf, updateContainer } from "./tasks.ts";

export const COMPOSE_HANDOVER: GroupHandover<Details> = {
  release({ service: { name, details: { location } } }, isRunning) {
    const runs = { engine: location.engine, store: storeOf(name) };
    const { script, words } = storeCall(isRunning ? "start" : "create", {
      name: location.name,
      runs,
    });
    // As the driver runs it. With INVOCATION_ID, podman would keep the containers in pentad's unit.
    return { script: `set +eu; exec >&2; unset INVOCATION_ID\n${script}`, args: words };
  },
  stop: ({ service: { name, details: { location, layout } } }) => ({
    script: HALT,
    args: [...projectWords(location), storeOf(name), String(layout.graceS)],
  }),
  resume: ({ service }) => ({ script: RESUME, args: projectWords(service.details.location) }),
  *inspect({ plan }: Transfer<Details>): Asking<Service<Details>> {
    const { service } = plan;
    return {
      ...service,
      details: { ...service.details, ...detailsOf(yield* surveyRunning(plan)) },
    };
  },
  adopt: ({ plan, stamp }, stop) => [
    archiveTask(plan),
    revisionTask(plan, () => surveyRunning(plan)),
    stop,
    reclaimTask(plan, stamp),
    {
      name: "recording the images",
      run(cluster) {
        updateContainer(plan, cluster);
        return DONE;
      },
    },
  ],
};

function* surveyRunning({ address, service }: Plan<Details>): Asking<Survey> {
  const { location, layout } = service.details;
  const data = service.directories.map(({ path }) => path);
  const wishes = { store: storeOf(service.name), address, data, stored: layout.volumes };
  const survey = yield* surveyProject(location, wishes);
  if (!survey.facts.containers.some(({ isRunning }) => isRunning)) {
    throw cannotProtect(`it is not running; first run compose up --detach in ${location.folder}`);
  }
  const outside = findOutside(survey, data);
  if (outside === null) return survey;
  throw cannotProtect(outside);
}
