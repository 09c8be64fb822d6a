/** Resources of every kind, read from the section format. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { resourceId } from "../../../mod/base/id.ts";
import { readResources } from "../../../mod/ha/files/resources.ts";

function read(text: string) {
  const [header = "", ...properties] = text.split("\n");
  const { resources, faults } = readResources(
    `${header}\n${properties.map((line) => `\t${line}\n`).join("")}`,
  );
  const id = resourceId(header.replace(": ", ":"));
  return { resource: resources.get(id), why: faults[0]?.why ?? null };
}

for (
  const [text, action] of [
    ["ip: 10.0.0.5", { address: "10.0.0.5", prefix: null, interface: null }],
    ["ip: web\naddress 10.0.0.5/24", { address: "10.0.0.5", prefix: 24, interface: null }],
    [
      "ip: web\naddress FD00:0::5\ncidr 64\ninterface eth0.12",
      { address: "fd00::5", prefix: 64, interface: "eth0.12" },
    ],
  ] as const
) {
  Deno.test(`an address: ${text.replaceAll("\n", ", ")}`, () => {
    assert.deepEqual(read(text).resource?.action, { kind: "ip", probe: true, ...action });
  });
}

Deno.test("an address with recover_on storage is taken without probing for its holder", () => {
  const { resource } = read("ip: 10.0.0.5\nrecover_on storage");
  assert.ok(resource?.action.kind === "ip" && !resource.action.probe);
});

Deno.test("an agent is read with its parameters, and uses its own timeouts unless they are overridden", () => {
  const { resource } = read(
    "ocf: fs\nagent ocf:heartbeat:Filesystem\n" +
      "params device=/dev/sdb 'directory=/srv/my files' x=\ncheck_level 20\nmonitor_timeout 40",
  );
  assert.deepEqual(resource?.action, {
    kind: "ocf",
    provider: "heartbeat",
    type: "Filesystem",
    parameters: { device: "/dev/sdb", directory: "/srv/my files", x: "" },
    checkLevel: 20,
  });
  assert.deepEqual([resource.startTimeoutMs, resource.stopTimeoutMs], [null, null]);
  assert.equal(resource.monitorTimeoutMs, 40_000);
});

Deno.test("a unit is named after the resource, unless another name is given", () => {
  assert.deepEqual(read("systemd: nginx").resource?.action, {
    kind: "systemd",
    unit: "nginx.service",
  });
  assert.deepEqual(read("systemd: db\nunit postgresql@15-main.service").resource?.action, {
    kind: "systemd",
    unit: "postgresql@15-main.service",
  });
});

for (
  const [given, unit] of [
    ["srv-my\\x2ddata.mount", "srv-my\\x2ddata.mount"],
    ["a\\x20b@c\\xc3\\xbc.service", "a\\x20b@c\\xc3\\xbc.service"],
    ["srv-data.automount", "srv-data.automount"],
    ["dbus-org.example.App", "dbus-org.example.App.service"],
    ["/srv/my-data", "srv-my\\x2ddata.mount"],
    ["/srv//my däta/", "srv-my\\x20d\\xc3\\xa4ta.mount"],
    ["/.hidden", "\\x2ehidden.mount"],
    ["/", "-.mount"],
  ] as const
) {
  Deno.test(`unit ${given} is ${unit}`, () => {
    assert.deepEqual(read(`systemd: x\nunit ${given}`).resource?.action, { kind: "systemd", unit });
  });
}

Deno.test("a virtual machine is named by its number", () => {
  const { resource } = read("vm: 100");
  assert.deepEqual(resource?.action, { kind: "vm", vmid: 100, file: null, by: null, remarks: [] });
  assert.deepEqual([resource.startTimeoutMs, resource.stopTimeoutMs], [60_000, 120_000]);
});

for (
  const [text, why] of [
    ["ip: web", /"web" is not an IPv4 or IPv6 address/],
    ["ip: web\naddress 10.0.0.5/33", /"33" is not a prefix length from 1 to 32/],
    ["ip: web\naddress 10.0.0.5/0", /"0" is not a prefix length/],
    ["ip: web\naddress 10.0.0.5/24\ncidr 25", /ends with "\/24", but cidr is 25/],
    ["ip: web\naddress 10.0.0.5/24/1", /is not an IPv4/],
    ["ip: web\naddress 224.0.0.1", /not a valid host address/],
    ["ip: web\naddress fe80::1%eth0", /is not an IPv4/],
    ["ip: web\naddress 10.0.0.5\ninterface ../x", /not a valid interface name/],
    ["ip: web\naddress 10.0.0.5\ninterface toolongforaninterface", /not a valid interface name/],
    ["ocf: x", /agent "" must be PROVIDER:TYPE/],
    ["ocf: x\nagent heartbeat:../../bin/sh", /must be PROVIDER:TYPE/],
    [
      "ocf: x\nagent heartbeat:Dummy\nparams nonsense",
      /word 1 of params is not of the form NAME=VALUE/,
    ],
    [
      "ocf: x\nagent heartbeat:Dummy\nparams user=app password=one two",
      /: word 3 of params is not/,
    ],
    ["ocf: x\nagent heartbeat:Dummy\nparams __proto__=1", /is not of the form NAME=VALUE/],
    ["ocf: x\nagent heartbeat:Dummy\nparams a=1 a=2", /params contains "a" twice/],
    ["ocf: x\nagent heartbeat:Dummy\nparams 'a=1", /a quote in params is not closed/],
    ["ocf: x\nagent heartbeat:Dummy\ncheck_level deep", /check_level "deep"/],
    ["systemd: x\nunit ../x.service", /not the name of a systemd unit/],
    ["systemd: x\nunit x.device", /not the name of a systemd unit/],
    ["systemd: x\nunit a/b", /"a\/b" is not the name of a systemd unit$/],
    ["systemd: x\nunit my däta.mount", /systemd spells it my\\x20d\\xc3\\xa4ta.mount/],
    ["systemd: x\nunit getty@.service", /is a template; name an instance, like getty@1.service/],
    ["vm: web", /"web" is not a valid guest ID/],
    ["vm: 99", /"99" is not a valid guest ID/],
    ["exec: x", /"command" is missing/],
    ["exec: x\ncommand run\non_stop_failure panic", /"panic" is neither fence nor block/],
    [
      "icf: x",
      /kind "icf" is unknown; known kinds are exec, ip, .*; did you mean "ocf"\?/,
    ],
  ] as const
) {
  Deno.test(`refused: ${text.replaceAll("\n", ", ")}`, () => {
    const { resource, why: told } = read(text);
    assert.equal(resource, undefined);
    assert.match(told ?? "", why);
  });
}

Deno.test("reading never throws on any properties, and its result is valid", async () => {
  const word = fc.string({ unit: fc.constantFrom(..."ab01.:/=' \"-_é") });
  const property = fc.tuple(
    fc.constantFrom("address", "cidr", "interface", "agent", "params", "unit", "check_level"),
    word,
  ).map(([key, value]) => `\t${key} ${value}\n`);
  const kind = fc.constantFrom("ip", "ocf", "systemd");
  await fc.assert(fc.property(kind, fc.array(property, { maxLength: 6 }), (type, lines) => {
    const { resources } = readResources(`${type}: x\n${lines.join("")}`);
    for (const { action } of resources.values()) {
      assert.equal(action.kind, type);
      if (action.kind === "ocf") assert.doesNotMatch(action.type + action.provider, /[/\s]/);
    }
  }));
});
