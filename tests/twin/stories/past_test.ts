/** Takes each step with snapshots and backups once. */
import { DISK_SERVICE } from "../lifecycle/past/past.ts";
import { testStory } from "./story.ts";

testStory("snapshots, restores and backups end as copies do on one server, also after a cut", {
  services: [DISK_SERVICE],
  bed: { hasMapper: true },
  steps: [
    "protect",
    "snapshot",
    "backup",
    "restore-path",
    "restore-link",
    "wrong-password",
    "damaged-pack",
    "recover",
    "full-repository",
    "unreachable-repository",
    "cut-in-return:20",
    "cut-in-backup:14",
    "cut-in-restore-path:20",
    "return",
    "undo",
    "cut-in-undo:8",
    "full-pool",
    "cut-in-snapshot:6",
  ],
});
