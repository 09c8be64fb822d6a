/** What becomes of each mount of a compose project, and which projects are refused. */
import assert from "node:assert/strict";
import { surveyProject } from "../../../mod/operations/protect/compose/details.ts";
import { renderProject } from "../../../mod/operations/protect/compose/render.ts";
import { answered, type ComposeWorld, composeWorld, DIGEST, planIn } from "./compose_world.ts";

const PODMAN = "podman-composer version  1.0.3";
const NFS = { type: "nfs", device: ":/shop" };

function mounting(entry: unknown, more: Partial<ComposeWorld> = {}): Partial<ComposeWorld> {
  return { ...more, db: { volumes: [entry] } };
}

function rendered(changes: Partial<ComposeWorld>) {
  const world = composeWorld(changes);
  const { location } = planIn(world).service.details;
  const wishes = { store: "/store", address: null, data: [] };
  return JSON.parse(renderProject(answered(world, surveyProject(location, wishes))));
}

Deno.test("every mount of a compose project moves, or is needed on the other host", () => {
  const at = (path: string, type: string, real = path, fs?: string) => ({
    paths: { [path]: fs === undefined ? [real, type] as const : [real, type, fs] as const },
  });
  const declaring = (volume: unknown) => ({ more: { volumes: { v: volume } } });
  const external = (version: string, more = {}) =>
    mounting("v:/d", { ...declaring({ external: true, ...more }), version });
  const cases: readonly (readonly [Partial<ComposeWorld>, string])[] = [
    [mounting("./data:/d"), ""],
    [mounting("./a.conf:/d", at("/srv/shop/a.conf", "file")), ""],
    [mounting("./data:/d", at("/srv/shop/data", "directory", "/big/data")), "directory /big/data"],
    [mounting("../a b/:/d:ro,z"), "directory /srv/a b"],
    [mounting("~/.shop:/d"), "directory /root/.shop"],
    [mounting({ type: "bind", source: "/etc/acme", target: "/d" }), "directory /etc/acme"],
    [mounting("/etc/acme:/d:ro"), "host /etc/acme"],
    [
      mounting("/etc/localtime:/d", at("/etc/localtime", "file", "/usr/UTC")),
      "host /etc/localtime",
    ],
    [mounting("/opt/a.sock:/d", at("/opt/a.sock", "other")), "host /opt/a.sock"],
    [mounting("/lib/modules:/d"), "host /lib/modules"],
    [mounting("/:/d:ro"), "host /"],
    [mounting("/nas/a:/d", at("/nas/a", "directory", "/nas/a", "nfs")), "host /nas/a"],
    [mounting("/run/shop:/d"), ""],
    [mounting({ type: "tmpfs", target: "/d" }), ""],
    [mounting("v:/d"), "volume shop_v"],
    [mounting("v:/d", declaring({ external: true })), "volume v"],
    [external(PODMAN), "volume shop_v"],
    [external(PODMAN, { name: "own" }), "volume own"],
    [external("podman-compose version: 1.0.6"), "volume v"],
    [mounting("v:/d", declaring({ external: { name: "old" } })), "volume old"],
    [mounting("v:/d", declaring({ driver_opts: NFS })), ""],
    [
      mounting("v:/d", { ...declaring({ driver_opts: NFS }), volumes: { shop_v: {} } }),
      "volume shop_v",
    ],
    [mounting("v:/d", { volumes: { shop_v: { Options: NFS } } }), "external shop_v"],
    [mounting("v:/d", declaring({ driver_opts: { o: "bind", device: "/a" } })), "directory /a"],
    [mounting("/d"), "volume shop_db_d_*"],
    [{ declared: ["/d/"] }, "volume shop_db_d_*"],
    [mounting("./data:/d/below", { declared: ["/d"] }), "volume shop_db_d_*"],
    [{ declared: ["/d"], db: { tmpfs: "/d:size=1m" } }, ""],
    [{ volumes: { shop_backups: {} } }, "volume shop_backups"],
    [{ more: { networks: { proxy: { external: true } } } }, "external proxy"],
  ];
  for (const [changes, wanted] of cases) {
    const { layout } = planIn(composeWorld(changes)).service.details;
    const seen = [
      ...layout.directories.filter((path) => path !== "/srv/shop").map((path) =>
        `directory ${path}`
      ),
      ...layout.volumes.map(({ name }) => `volume ${name.replace(/[0-9a-f]{8}$/i, "*")}`),
      ...layout.hostFiles.map((path) => `host ${path}`),
      ...layout.external.map(({ name }) => `external ${name}`),
    ];
    assert.equal(seen.join(), wanted, JSON.stringify(changes));
    assert.ok(layout.directories.includes("/srv/shop"));
  }
});

Deno.test("a compose project is refused if data would stay behind, or it would run differently", () => {
  const file = { paths: { "/opt/a/a.db": ["/opt/a/a.db", "file"] as const } };
  const having = (mount: object) => ({ container: { Mounts: [{ Destination: "/d", ...mount }] } });
  const cases: readonly (readonly [Partial<ComposeWorld>, RegExp])[] = [
    [mounting("/opt/a/a.db:/d", file), /can write to the file \/opt\/a\/a.db.*--data/],
    [mounting("/var/log:/d"), /can write to \/var\/log, which belongs to the host/],
    [mounting("/var/lib/docker/volumes/a/_data:/d"), /belongs to the host/],
    [mounting("./a\nb:/d"), /control character/],
    [
      mounting("v:/d", { volumes: { shop_v: { stranger: "backup" } } }),
      /also used by container "backup"/,
    ],
    [mounting("v:/d", { volumes: { shop_v: { Options: { device: "/dev/sdb" } } } }), /is a device/],
    [{ declared: ["/d"], db: { deploy: { replicas: 2 } } }, /each of the 2 containers/],
    [{ db: { volumes_from: ["container:other"] } }, /depends on container:other/],
    [{ db: { ports: ["192.0.2.1:80:80"] } }, /publishes a port on 192.0.2.1,/],
    [{ db: { ports: [{ host_ip: "2001:db8::1", target: 80 }] } }, /on 2001:db8::1,/],
    [{ more: { services: { web: { image: "absent" } } } }, /image "absent" of service "web"/],
    [having({ Type: "bind", Source: "/old" }), /has \/old at \/d, but the compose file does not/],
    [mounting("./new:/d", having({ Type: "bind", Source: "/old" })), /has \/old at \/d/],
    [mounting("v:/d", having({ Type: "volume", Name: "old" })), /has old at \/d/],
    [{ db: { environment: { PASSWORD: "" } } }, /has another PASSWORD than the compose file/],
    [{ container: { State: { Running: true, Health: { Status: "unhealthy" } } } }, /health check/],
    [{ db: { command: ["echo", "$$A"] } }, /has another command than the compose file/],
    [{ container: { Config: {} } }, /no compose program made it/],
    [{ container: { State: { ExitCode: 3 } } }, /has exited with 3/],
  ];
  for (const [changes, why] of cases) assert.throws(() => planIn(composeWorld(changes)), why);
  planIn(composeWorld(mounting("/opt/a/a.db:/d", file)), ["/opt/a"]);
  planIn(composeWorld({ db: { ports: ["80", "80:80", "127.0.0.1::80", "[::1]:8-9:8-9/udp"] } }));
});

Deno.test("the rendered file has pinned images, and restart policies only as labels", () => {
  const cases = [
    [{}, "no"],
    [{ restart: false }, "no"],
    [{ restart: "unless-stopped" }, "always"],
    [{ restart: "on-failure:3" }, "on-failure"],
    [{ deploy: { restart_policy: { delay: "5s" } } }, "always"],
    [{ deploy: { restart_policy: { condition: "none" } } }, "no"],
  ] as const;
  for (const [fields, policy] of cases) {
    const { db } = rendered({ db: { ...fields, build: ".", pull_policy: "always" } }).services;
    assert.deepEqual(
      [
        db.restart,
        db.deploy?.restart_policy,
        db.labels["pentad.restart"],
        db.build,
        db.pull_policy,
      ],
      ["no", undefined, policy, undefined, "never"],
    );
    assert.equal(db.image, "localhost/pentad/postgres:shop-111111111111");
  }
  assert.equal(
    planIn(composeWorld()).service.details.layout.images[0]?.digest,
    `postgres@${DIGEST}`,
  );
});

Deno.test("the rendered file means the same in another directory, to each compose program", () => {
  assert.equal(rendered({ db: { command: "echo $$A $$$$" } }).services.db.command, "echo $$A $$$$");
  const db = {
    command: "echo $A $$",
    env_file: "a.env",
    security_opt: ["seccomp:./a.json", "seccomp=unconfined"],
    volumes: ["./a:/a:ro,z", "/b:rw"],
  };
  const { services: { db: seen }, volumes } = rendered({ version: PODMAN, db });
  const [key = ""] = Object.keys(volumes);
  assert.deepEqual([seen.command, seen.env_file, seen.security_opt, seen.volumes], [
    "echo $$A $$$$",
    ["/srv/shop/a.env"],
    ["seccomp:/srv/shop/a.json", "seccomp=unconfined"],
    ["/srv/shop/a:/a:ro,z", `${key}:/b:rw`],
  ]);
  assert.deepEqual(volumes[key], { external: true, name: `shop_${key}` });
});

Deno.test("a service with a profile is protected if it runs, or if one that runs needs it", () => {
  const optional = { image: "postgres:17", profiles: ["more"] };
  const needs = { cache: { condition: "service_started" }, debug: { required: false } };
  const { services } = rendered({
    version: PODMAN,
    db: { ...optional, depends_on: needs },
    more: { services: { cache: optional, debug: optional } },
  });
  assert.deepEqual(Object.keys(services), ["db", "cache"]);
  assert.deepEqual([services.db.profiles, Object.keys(services.db.depends_on)], [undefined, [
    "cache",
  ]]);
});
