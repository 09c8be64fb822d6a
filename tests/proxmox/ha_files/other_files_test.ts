/** `datacenter.cfg`, the dialect, and the ways in and back. */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { readDatacenter } from "../../../mod/ha/files/datacenter.ts";
import { fromProxmox, toProxmox } from "../../../mod/proxmox/ha_files/conversion.ts";
import { installedDialect } from "../../../mod/proxmox/ha_files/dialect.ts";
import {
  DATACENTER,
  file,
  GROUPS,
  Host,
  PVE_8,
  PVE_9,
  PVE_9_2,
  RESOURCES,
  RULES,
  SECRETS,
} from "./pve.ts";

function reader(files: Readonly<Record<string, string | null>>) {
  return (path: string) => typeof files[path] === "string" ? encodeText(files[path]) : null;
}

function textsOf(files: ReadonlyMap<string, Uint8Array | null>): Record<string, string | null> {
  return Object.fromEntries([...files].map(([path, bytes]) => [path, bytes && decodeText(bytes)]));
}

Deno.test("datacenter.cfg shows only the settings that this version accepts", () => {
  const crs = "crs: ha=dynamic, ha-rebalance-on-start=yes,ha-auto-rebalance=1";
  for (
    const [real, old, recent = old] of [
      ["\ufeff#a: b\r\nkeyboard: de\r\n # mine\r\nnonsense\r\n", "#a%3A b\nkeyboard: de\n"],
      ["HA: Shutdown_Policy=Migrate\n", "ha: shutdown_policy=migrate\n"],
      ["ha: shutdown_policy=later\nmax_workers: 0\ncrs:\n", ""],
      ["migration: network=10.0.0.0/24\n", "migration: network=10.0.0.0/24,type=secure\n"],
      ["migration: insecure\n", "migration: type=insecure\n"],
      ["crs: ha-auto-rebalance-margin=5\n", ""],
      [
        `${crs},ha-auto-rebalance-threshold=25%\n`,
        "crs: ha-rebalance-on-start=1\n",
        "crs: ha=dynamic,ha-rebalance-on-start=1,ha-auto-rebalance=1,ha-auto-rebalance-threshold=25\n",
      ],
    ] as const
  ) {
    assert.equal(new Host(PVE_8, { [DATACENTER]: real }).view(DATACENTER), old);
    assert.equal(new Host(PVE_9_2, { [DATACENTER]: real }).view(DATACENTER), recent);
  }
});

Deno.test("an edit of datacenter.cfg keeps the hidden settings, and those changed meanwhile", () => {
  const real = "#old\n # mine\ncrs: ha=dynamic,ha-auto-rebalance=1\nkeyboard: de\nmax_workers: 2\n";
  const host = new Host(PVE_8, { [DATACENTER]: real });
  host.locked(DATACENTER, () => {
    host.write(DATACENTER, real.replace("max_workers: 2", "max_workers: 3"));
    const saved =
      "#new\n\ncrs: ha-rebalance-on-start=1\nha: shutdown_policy=freeze\nmax_workers: 2\n";
    assert.equal(host.save(DATACENTER, saved), "ok");
  });
  assert.equal(
    host.text(DATACENTER),
    "#new\n # mine\ncrs: ha=dynamic,ha-auto-rebalance=1,ha-rebalance-on-start=1\nmax_workers: 3\n" +
      "ha: shutdown_policy=freeze\n",
  );
});

Deno.test("Proxmox VE's default scheduler is basic, although pentad's is not", () => {
  const host = new Host(PVE_8, { [DATACENTER]: "crs: ha=static\n" });
  assert.equal(host.locked(DATACENTER, () => host.save(DATACENTER, "\n")), "ok");
  assert.equal(readDatacenter(host.text(DATACENTER) ?? "").scheduling, "basic");
});

Deno.test("the dialect follows the properties that the installed modules declare", async () => {
  const of = (text: string | null) => installedDialect(() => Promise.resolve(text));
  assert.deepEqual(await of(null), PVE_8);
  assert.deepEqual(await of("# failback => later\n  nofailback => {"), PVE_8);
  assert.deepEqual(await of("  failback => {\n  'ha-auto-rebalance-margin' => {"), PVE_9);
  assert.deepEqual(
    await of("failback => \n'auto-rebalance' => \n'ha-auto-rebalance' => "),
    PVE_9_2,
  );
});

Deno.test("the way in adds Proxmox VE's definitions to pentad's, and can be repeated", () => {
  const pve = reader({
    [RESOURCES]: file("vm 100 state=stopped", "vm 101", "vm 102 max_restart=1000000"),
    [RULES]: file("resource-affinity half resources=vm:100 affinity=negative"),
    [GROUPS]: file("group fast nodes=a"),
    [DATACENTER]: "keyboard: de\n",
    [SECRETS]: "gotify: a\n",
    "ha/manager_status": '{"service_status":{"vm:101":{"state":"error"}}}',
  });
  const own = { [RESOURCES]: file("exec web command=web", "vm 100 priority=1 state=started") };
  const { files, notes } = fromProxmox(pve, reader(own));
  const result = textsOf(files);
  assert.deepEqual(result, {
    [RESOURCES]: file(
      "exec web command=web",
      "vm 100 priority=1 state=stopped",
      "vm 101 state=disabled",
    ),
    [GROUPS]: file("group fast nodes=a"),
    [DATACENTER]: "keyboard: de\ncrs: ha=basic\n",
    "priv/pve-notifications.cfg": "gotify: a\n",
  });
  assert.match(
    notes.join("\n"),
    /vm:101 is in the state error[^]*vm:102 is left out[^]*rule "half"/,
  );
  assert.deepEqual({ ...result, ...textsOf(fromProxmox(pve, reader(result)).files) }, result);
});

Deno.test("the way back has Proxmox VE's form of each file, and names what it cannot keep", () => {
  const pentad = reader({
    [RESOURCES]: file("vm 100 stop_timeout=5 group=fast", "exec web command=web"),
    [RULES]: file("node-affinity ab resources=vm:101,exec:web nodes=a"),
    [GROUPS]: file("group fast nodes=a"),
    [DATACENTER]: "crs: ha=dynamic\n",
    [SECRETS]: file("script call command=call"),
    "priv/pve-notifications.cfg": "gotify: a\n",
  });
  const lost = (rule: string) => [
    'the property "stop_timeout" of vm:100',
    "exec:web",
    rule,
    'the setting "crs ha" in datacenter.cfg',
    'the notification target "call"',
  ];
  const common = { [RULES]: null, [GROUPS]: null, [DATACENTER]: null, [SECRETS]: "gotify: a\n" };
  const [eight, nine] = [toProxmox(pentad, PVE_8), toProxmox(pentad, PVE_9)];
  assert.deepEqual(textsOf(eight.files), {
    ...common,
    [RESOURCES]: `${file("vm 100 group=fast")}\n`,
    [GROUPS]: `${file("group fast nodes=a")}\n`,
  });
  assert.deepEqual(eight.lost, lost('the rule "ab"'));
  const rules = file(
    "node-affinity ab resources=vm:101 nodes=a",
    "node-affinity ha-group-fast resources=vm:100 nodes=a",
  );
  assert.deepEqual(textsOf(nine.files), {
    ...common,
    [RESOURCES]: "vm: 100\n\n",
    [RULES]: `${rules}\n`,
  });
  assert.deepEqual(nine.lost, lost('the member exec:web of the rule "ab"'));
});
