/** When backups, cleanups and trials are due, and what `status` says of them. */
import assert from "node:assert/strict";
import { DEFAULT_SETTINGS } from "../../../mod/base/backups/config.ts";
import {
  applyReport,
  BACKUP_TASKS,
  type BackupTask,
  parseBackupRecord,
} from "../../../mod/base/backups/record.ts";
import { isTaskDue, type Schedule } from "../../../mod/base/backups/schedule.ts";
import { describeBackups } from "../../../mod/base/backups/status.ts";
import type { ProblemCode } from "../../../mod/base/problem/problem.ts";
import { describeOutcome } from "../../../mod/daemon/service_backups/tasks.ts";
import { notesOf, warningsOf } from "../../../mod/explain/mod.ts";
import { healthy } from "../../api/fakes/healthy.ts";

const HOUR_MS = 3_600_000;

/** A service in a zone that is one hour ahead of UTC. Times are local, in January 2027. */
class Service {
  schedule: Schedule;

  constructor() {
    const since = readTime("04T15:00");
    const repository = { location: "/mnt/backup", password: "" };
    const config = { repository, since, changedAt: since, settings: DEFAULT_SETTINGS };
    this.schedule = { config, record: parseBackupRecord("", config), now: since, zoneMs: HOUR_MS };
  }

  listDue(time: string): BackupTask[] {
    return BACKUP_TASKS.filter((task) =>
      isTaskDue(task, { ...this.schedule, now: readTime(time) })
    );
  }

  end(time: string, tasks: readonly BackupTask[], code?: ProblemCode): void {
    const now = readTime(time);
    const backup = { id: time, takenAt: now, bytes: 1, addedBytes: 1 };
    const outcome = code ? { problem: { code, why: "the cause" } } : { backup, backups: [backup] };
    for (const task of tasks) {
      const report = describeOutcome({ task, asked: 0, node: "nodeA" }, outcome, {
        ...this.schedule,
        now,
      });
      this.schedule = { ...this.schedule, record: applyReport(this.schedule.record, report) };
    }
  }

  warn(time: string) {
    const now = readTime(time);
    const shown = describeBackups("office", "nodeA", { ...this.schedule, now });
    return warningsOf({ ...healthy(), at: new Date(now).toISOString(), service_backups: [shown] });
  }
}

function readTime(time: string): number {
  return Date.parse(`2027-01-${time}+01:00`);
}

Deno.test("the first backup is due at once, then one each night, and a trial each week", () => {
  const service = new Service();
  assert.deepEqual(service.listDue("04T15:00"), ["backup"]);
  service.end("04T15:01", ["backup"]);
  assert.deepEqual(service.listDue("04T15:02"), ["cleanup"]);
  service.end("04T15:02", ["cleanup"]);
  assert.deepEqual(service.listDue("04T15:03"), ["trial"]);
  service.end("04T15:10", ["trial"]);

  assert.deepEqual(service.listDue("05T01:59"), []);
  assert.deepEqual(service.listDue("05T02:00"), ["backup"]);
  service.end("11T02:00", ["backup", "cleanup"]);
  assert.deepEqual(service.listDue("11T15:09"), []);
  assert.deepEqual(service.listDue("11T15:10"), ["trial"]);
});

Deno.test("a success by a clock that was ahead holds no backup back", () => {
  const service = new Service();
  service.end("30T02:00", BACKUP_TASKS);
  assert.ok(service.listDue("05T12:00").includes("backup"));
});

Deno.test("a failure is warned of at once, and retried at growing intervals", () => {
  const service = new Service();
  service.end("04T15:01", BACKUP_TASKS);
  service.end("05T02:00", ["backup"], "backup.unreachable");
  assert.deepEqual(service.warn("05T02:00"), [{
    grade: "warn",
    code: "backup.unreachable",
    what: "the backup of office has failed: cannot reach the repository (on nodeA: the cause); " +
      "the last backup was 10 hours ago",
    fix: "check that its server runs, and that both hosts can reach it; pentad tries again, and " +
      "pentad backup run office does so now",
  }]);
  assert.deepEqual([service.listDue("05T02:04"), service.listDue("05T02:05")], [[], ["backup"]]);

  service.end("05T02:05", ["backup"], "backup.full");
  assert.deepEqual(service.listDue("05T02:14"), ["cleanup"]);
  service.end("05T02:19", ["cleanup"], "backup.full");
  service.end("05T02:20", ["backup"]);
  assert.deepEqual(service.listDue("05T02:20"), ["cleanup"]);
  service.end("05T02:20", ["cleanup"]);
  assert.deepEqual(service.warn("05T02:20"), []);
});

Deno.test("a backup or a trial that does not happen becomes overdue", () => {
  const service = new Service();
  service.end("04T15:01", BACKUP_TASKS);
  service.end("05T02:00", ["backup"], "backup.locked");
  const listCodes = (time: string) => service.warn(time).map(({ code }) => code);
  assert.deepEqual(listCodes("05T14:00"), []);
  assert.deepEqual(listCodes("05T14:01"), ["backup.overdue"]);
  assert.deepEqual(listCodes("13T15:02"), ["backup.overdue", "backup.trial-overdue"]);
});

Deno.test("a late report replaces no newer one", () => {
  const service = new Service();
  const run = { task: "backup", asked: 0, node: "nodeB" } as const;
  const late = describeOutcome(
    run,
    { problem: { code: "backup.full", why: "" } },
    service.schedule,
  );
  service.end("04T16:00", ["backup"]);
  assert.equal(applyReport(service.schedule.record, late), service.schedule.record);
});

Deno.test("a server without backups gets a note, and no warning", () => {
  const status = { ...healthy(), servers_without_backup: ["office"] };
  assert.deepEqual(warningsOf(status), []);
  assert.ok(
    notesOf(status).some(({ fix }) => fix.includes("pentad backup set office --repository")),
  );
});
