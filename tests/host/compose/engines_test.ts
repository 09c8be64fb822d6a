/** A compose project goes to another host and back with each of Debian 13's engines. */
import { enginesMissing } from "../../support/container_engine.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import type { DebianEngine } from "./compose_host.ts";
import { goThereAndBack, withProject } from "./journeys.ts";
import type { Shape } from "./shapes.ts";

const ignore = isSkipped(
  "Debian 13's engines",
  programsMissing("debootstrap", "nsenter") ?? await enginesMissing(),
);

/** No registry has its images, and a dollar sign must be escaped exactly once. */
const SHAPE: Shape = {
  name: "built",
  files: {
    "project/image/Dockerfile": "FROM localhost/app:1\nENV BUILT=1\n",
    "project/uploads/.keep": "",
    "project/compose.yaml": `services:
  web:
    build: ./image
    restart: always
    environment: {PASS: pa$$word}
    command: [sh, -c, "echo $$PASS >/said; trap 'exit 0' TERM; sleep 9999 & wait"]
    volumes: ["./uploads:/uploads"]
  db:
    image: localhost/db:1
    command: [sh, -c, "trap 'exit 0' TERM; sleep 9999 & wait"]
    volumes: ["db:/db"]
volumes:
  db:
`,
  },
  // BuildKit would have to be pulled for podman.
  up: "DOCKER_BUILDKIT=0 compose up -d",
  data: ["web:/uploads", "db:/db", "db:/declared"],
  running: 2,
};

const PAIRS: readonly (readonly DebianEngine[])[] = [
  ["docker", "docker with containerd's store"],
  ["docker with containerd's store", "docker"],
  ["podman with Docker Compose", "podman with Docker Compose"],
  ["podman-compose", "podman-compose"],
];

for (const pair of PAIRS) {
  Deno.test(`there and back: ${[...new Set(pair)].join(", then ")}`, { ignore }, async () => {
    await withProject(SHAPE, pair, (folder, hosts) => goThereAndBack(SHAPE, folder, hosts));
  });
}
