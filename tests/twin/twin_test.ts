/** The story of the faults that the twin has found, on one bed. */
import { SERVICES } from "./services/all.ts";
import { FILE_SYSTEM_ERRORS } from "./stories/file_system.ts";
import { testStory } from "./stories/story.ts";

testStory("a protected pair is no worse off than one server", {
  services: SERVICES,
  procedures: { "file-system-errors": FILE_SYSTEM_ERRORS },
  steps: [
    "postgresql/unlogged-table",
    "nginx/deploy",
    "protect",
    "mariadb/root-password",
    "redis/rotate-password",
    "postgresql/superuser-password",
    "file-system-errors@nginx",
    "nginx/https",
    "redis/acl-user",
    "postgresql/asynchronous-commit",
    "postgresql/restart",
    "reboot",
    "mariadb/role",
    "postgresql/alter-system",
    "standby-hangs",
    "move",
  ],
});
