/** The definitions of containers, and what the engine says about them. */
import assert from "node:assert/strict";
import { readResources } from "../../../mod/ha/files/resources.ts";
import {
  engineFailure,
  healthOf,
  readContainers,
} from "../../../mod/ha/agents/container/engine.ts";
import { digestsIn } from "../../../mod/ha/agents/container/images.ts";

const DIGEST = `sha256:${"0".repeat(64)}`;
const IMAGE = `image nginx:1.27@${DIGEST}`;

function read(name: string, ...properties: readonly string[]) {
  const lines = properties.map((line) => `\t${line}\n`);
  const { resources, faults } = readResources(`container: ${name}\n${lines.join("")}`);
  return { action: [...resources.values()][0]?.action, why: faults[0]?.why ?? "" };
}

Deno.test("a container is defined with the options of docker run", () => {
  const { action } = read(
    "shop",
    ...[IMAGE, "volumes /srv/shop:/data:ro", "publish 80:8080 127.0.0.1:5300-5301:53-54/udp"],
    ...["env 'A=b c'", "options --memory 1g", "command nginx -g 'daemon off;'"],
  );
  assert.deepEqual(action, {
    ...{ kind: "container", name: "shop", monitor: null },
    runs: {
      image: `nginx:1.27@${DIGEST}`,
      options: [
        ...["--volume", "/srv/shop:/data:ro", "--publish", "80:8080"],
        ...["--publish", "127.0.0.1:5300-5301:53-54/udp", "--env", "A=b c", "--memory", "1g"],
      ],
      paths: ["/srv/shop"],
      ports: ["80/tcp", "5300/udp", "5301/udp"],
      command: ["nginx", "-g", "daemon off;"],
    },
  });
});

for (
  const [properties, why] of [
    [[], /"image" or "compose" is required/],
    [["image nginx:1.27"], /has no digest.*pentad ha set container:shop --image nginx:1.27/],
    [["image nginx@sha256:12"], /"sha256:12" is not a valid image digest/],
    [[IMAGE, "volumes data:/data"], /a named volume would exist on only one node/],
    [
      [IMAGE, "publish 80"],
      /"80" in publish is not of the form \[ADDRESS:\]HOST_PORT:CONTAINER_PORT/,
    ],
    [[IMAGE, "publish 0:80"], /"0:80" in publish/],
    [[IMAGE, "env HOME"], /word 1 of env is not of the form NAME=VALUE/],
    [[IMAGE, "env 'A=b"], /a quote in "env" is not closed/],
    [[IMAGE, "options --restart always"], /"always" the engine would start the container at boot/],
    [[IMAGE, "options --restart=on-failure:3"], /remove --restart/],
    [[IMAGE, "options --name=other"], /remove --name from options/],
    [["compose shop.yml"], /must begin with \//],
    [["compose /srv/shop.yml", "publish 80:80"], /"publish" belongs in the compose file/],
  ] as const
) {
  Deno.test(`refused: a container with ${properties.join(", ") || "nothing"}`, () => {
    const seen = read("shop", ...properties);
    assert.equal(seen.action, undefined);
    assert.match(seen.why, why);
  });
}

Deno.test("a host without an engine counts as empty, but one with an unresponsive engine does not", () => {
  const seen = (status: number, output = "") => readContainers({ status, failure: null, output });
  assert.deepEqual([seen(5), seen(0)], [[], []]);
  const [docker, podman] = ["a", "b"].map((Name) => JSON.stringify([{ Name }], null, 4));
  const both = seen(0, `${docker}\n${podman}\n`);
  assert.deepEqual("why" in both ? both : both.map(({ name }) => name), ["a", "b"]);
  assert.match(JSON.stringify(seen(1)), /the container engine is not responding/);
  assert.match(JSON.stringify(seen(0, "[")), /cannot be parsed/);
});

Deno.test("an engine's error is reported without its help text", () => {
  for (
    const [output, why] of [
      ["docker: Error response from daemon: no space.\nSee 'docker run --help'.\n", "no space."],
      ["Trying to pull x...\nError: manifest unknown\n", "manifest unknown"],
      ["", "it exited with 125"],
    ] as const
  ) {
    const failure = engineFailure("start", { status: 125, failure: null, output });
    assert.deepEqual(failure, { why: `start: ${why}`, scope: "once" });
  }
});

Deno.test("an image gets the digest from its own registry", () => {
  const known = ["mirror:5000/library/nginx@sha256:1", "docker.io/library/nginx@sha256:2"];
  assert.deepEqual(digestsIn(known, "docker.io/library/nginx:1.27"), ["sha256:2"]);
  assert.deepEqual(digestsIn(known, "mirror:5000/library/nginx"), ["sha256:1"]);
  assert.deepEqual(digestsIn(["nginx@sha256:3"], "docker.io/library/nginx:1.27"), ["sha256:3"]);
  assert.deepEqual(digestsIn([], "nginx"), []);
});

Deno.test("a failed container fails the project, but one that has completed does not", () => {
  const one = { name: "db", running: true, exitCode: 0, health: "healthy", restart: "" };
  const done = { ...one, name: "setup", running: false };
  assert.deepEqual(healthOf([one, done]), { state: "running" });
  assert.deepEqual(healthOf([done]), { state: "stopped" });
  assert.deepEqual(healthOf([one, { ...done, exitCode: 3 }]), {
    ...{ state: "failed", why: 'container "setup" exited with 3' },
  });
});
