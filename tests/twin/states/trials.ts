/** How each feature that needs systemd or a replicated disk is tried. @module */
import { HEALTH_PORT } from "../../../mod/base/health_url.ts";
import type {
  Availability,
  FeatureName,
  PairState,
} from "../../../mod/explain/states/feature_table.ts";
import { until } from "../../../scripts/lab/shell.ts";
import type { Cell, Trial } from "../../daemon/states/cells.ts";
import { COMMAND_LIMIT_S } from "../bed/bed.ts";
import { BACKUP_INTERVAL_S, type ProtectedPair, SHOP_PORT } from "./protected_pair.ts";

const BACKUP_PATIENCE_S = BACKUP_INTERVAL_S + 15;

type Trials = Partial<Record<FeatureName, Trial<ProtectedPair>>>;

/** The states through which each of the pairs goes. They run side by side. */
export const ROUTES: readonly (readonly PairState[])[] = [
  ["healthy", "disarmed", "moving", "never-witnessed"],
  ["no-witness", "no-standby", "sole-survivor"],
];

function countRuns({ bed }: ProtectedPair, name: string): number {
  return Deno.readTextFileSync(`${bed.rack.given}/${name}`).split("\n").length;
}

function askShop({ bed }: ProtectedPair, path: string): Promise<string> {
  return bed.shell("nodeA", `curl -sSm 20 localhost:${SHOP_PORT}${path}`);
}

async function isAdvised(pair: ProtectedPair, text: string): Promise<boolean> {
  const { advice = [], services = [] } = await pair.readStatus();
  const findings = services.flatMap(({ findings }) => findings).filter(({ waived }) => !waived);
  return [...advice, ...findings].some(({ what }) => what.includes(text));
}

async function isProtected(pair: ProtectedPair, service: string): Promise<boolean> {
  const { services = [], disks = [] } = await pair.readStatus();
  return [...services, ...disks].some(({ name }) => name === service);
}

async function tryRestore(pair: ProtectedPair, cell: Cell, path: string): Promise<Availability> {
  await pair.bed.shell("nodeA", "echo 2 > /srv/shop/orders");
  return await cell.command(
    (waitS) => pair.command(`pentad restore shop --to first ${path} --yes --wait ${waitS}`),
    async () => (await pair.command("cat /srv/shop/orders")).said.trim() === "1",
  );
}

async function hasSucceeded(pair: ProtectedPair, task: "backup" | "trial", since: number) {
  const [own] = (await pair.readStatus()).service_backups ?? [];
  return Date.parse(own?.[task].succeeded_at ?? "") > since;
}

/** These trials only watch the service, or use its disk. */
export const WATCHING_TRIALS = {
  "jobs"(pair, cell) {
    // One run may have begun before the state did.
    const goal = countRuns(pair, "often") + 2;
    return cell.watch(() => countRuns(pair, "often") >= goal, 35);
  },

  async "snapshots"(pair, cell) {
    const readNewest = async () => (await pair.readStatus()).snapshots?.[0]?.newest_at ?? "";
    const since = new Date().toISOString();
    const outcome = await cell.watch(async () => await readNewest() > since, 35);
    if (outcome !== "works") return outcome;

    const named = `pentad snapshot shop --name ${pair.state}`;
    const { code, said } = await pair.command(`${named}; pentad snapshot rm shop ${pair.state}`);
    cell.detail = said;
    return code === 0 ? "works" : "refuses";
  },

  "job-run"(pair, cell) {
    const before = countRuns(pair, "never");
    return cell.command(
      (waitS) => pair.command(`pentad job run never --wait ${waitS}`),
      () => countRuns(pair, "never") > before,
    );
  },

  "backups"(pair, cell) {
    const since = Date.now();
    return cell.watch(() => hasSucceeded(pair, "backup", since), BACKUP_PATIENCE_S);
  },

  "backup-trials"(pair, cell) {
    const since = Date.now();
    return cell.watch(() => hasSucceeded(pair, "trial", since), BACKUP_PATIENCE_S);
  },

  async "backup-run"(pair, cell) {
    const countAnswers = async () => {
      const { said } = await pair.command("pentad config get ha/backups/shop");
      return JSON.parse(said).tasks.backup.answered;
    };
    const before = await countAnswers();
    return await cell.command(
      (waitS) => pair.command(`pentad backup run shop --wait ${waitS}`),
      async () => await countAnswers() > before,
    );
  },

  async "service-checks"(pair, cell) {
    await askShop(pair, "/unfit");
    const outcome = await cell.watch(() => isAdvised(pair, "its check fails"), 55);
    await askShop(pair, "/fit");
    await until("the check passes again", COMMAND_LIMIT_S, async () => {
      return !await isAdvised(pair, "its check fails");
    });
    return outcome;
  },

  async "inspection"(pair, cell) {
    const folder = `/srv/${pair.state}`;
    await pair.bed.shell("nodeA", `mkdir ${folder}`);
    await askShop(pair, `/open/${pair.state}`);
    const outcome = await cell.watch(() => isAdvised(pair, folder), 55);
    await askShop(pair, "/close");
    await pair.bed.shell("nodeA", `rm -r ${folder}`);
    return outcome;
  },

  "health-urls"({ bed, state }, cell) {
    // A load balancer must learn that a service which is stopping takes no more clients.
    const expected = state === "moving" ? "503" : "200";
    const url = `${bed.rack.address("nodeA")}:${HEALTH_PORT}/shop`;
    return cell.watch(async () => {
      const { out } = await bed.run("client", `curl -so /dev/null -w '%{http_code}' ${url}`);
      cell.detail = out;
      return out === expected;
    }, 10);
  },

  "comparisons"(pair, cell) {
    const askedAt = Date.now();
    return cell.command(() => pair.command("pentad disk verify shop"), async () => {
      const { said } = await pair.command("pentad config get ha/disks/shop");
      return JSON.parse(said).comparison?.ended >= askedAt;
    });
  },
} satisfies Trials;

/** pentad makes one of these changes at a time. */
export const CHANGING_TRIALS = {
  async "growth"(pair, cell) {
    const readSize = async () => {
      return (await pair.readStatus()).disks?.find(({ name }) => name === "shop")?.size_bytes ?? 0;
    };
    const before = await readSize();
    return await cell.command(
      (waitS) => pair.command(`pentad disk grow shop +16M --wait ${waitS}`),
      async () => await readSize() > before,
    );
  },

  async "protect"(pair, cell) {
    const { name, protect } = await pair.startSpare();
    const outcome = await cell.command(
      (waitS) => pair.command(`${protect} --wait ${waitS}`),
      () => isProtected(pair, name),
    );
    if (outcome === "works") pair.spare = name;
    return outcome;
  },

  // A spare service takes the place of `shop` where that is still needed afterwards.
  async "unprotect"(pair, cell) {
    const name = pair.state === "moving" ? "shop" : pair.spare ?? "shop";
    const outcome = await cell.command(
      (waitS) => pair.command(`pentad unprotect ${name} --yes --wait ${waitS}`),
      async () => {
        const { code } = await pair.command(`systemctl is-active ${name}`);
        return code === 0 && !await isProtected(pair, name);
      },
    );
    if (outcome === "works") pair.spare = null;
    return outcome;
  },
} satisfies Trials;

/** A restore restarts the service and unmounts its disk, so the trials that watch those must have ended. */
export const RESTORE_TRIALS = {
  "restore": (pair, cell) => tryRestore(pair, cell, ""),
  "restore-paths": (pair, cell) => tryRestore(pair, cell, "/srv/shop/orders"),
} satisfies Trials;

/** This trial moves the service, so nothing runs beside it. */
export const UPDATE_TRIAL = {
  "update"(pair, cell) {
    const file = `${pair.bed.rack.given}/updated`;
    Deno.writeTextFileSync(file, "");
    const update = "pentad update --command 'hostname >> /given/updated' --reboot never --yes";
    return cell.command(
      (waitS) => pair.command(`${update} --wait ${waitS}`),
      () => new Set(Deno.readTextFileSync(file).trim().split("\n")).size === 2,
    );
  },
} satisfies Trials;
