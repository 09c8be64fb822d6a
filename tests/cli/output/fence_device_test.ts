/** `pentad node fence-device …` against a daemon. */
import assert from "node:assert/strict";
import { warningsOf } from "../../../mod/explain/mod.ts";
import { withManager } from "../../operations/interrupted/manager.ts";
import { cli, done, type Ran, withDaemon } from "../world.ts";

const FILE = "priv/fence-devices.cfg";
const DEVICE = ["node", "fence-device"];
const ADD = [
  ...DEVICE,
  "add",
  "nodeB",
  "--agent",
  "fence_ipmilan",
  "ip=10.0.0.2",
  "username=admin",
];

function refused(ran: Ran, code: string, why: RegExp): void {
  assert.notEqual(ran.code, 0);
  assert.ok(ran.err.includes(code), ran.err);
  assert.match(ran.err, why);
}

Deno.test("fence-device add, set, show and remove; secrets are read from stdin and never shown", async () => {
  await withDaemon(async ({ node, cli }) => {
    const input = "# of the board\npassword=it's a secret\n";
    assert.match(
      done(await cli([...ADD, "--secrets"], { input })).err,
      /"nodeB" of "nodeB" was added/,
    );
    const text = node.text(FILE);
    assert.match(text, /^fence: nodeB\n\tnode nodeB\n\tagent fence_ipmilan\n\tmember 2\n/);
    assert.ok(text.includes(`'password=it'\\''s a secret'`), text);
    const show = done(await cli([...DEVICE, "show", "--json"])).out;
    assert.doesNotMatch(show, /secret/);
    assert.deepEqual(JSON.parse(show).devices[0].parameters, {
      ...{ ip: "10.0.0.2", username: "admin", password: "•••" },
    });
    done(await cli([...DEVICE, "set", "nodeB", "--level", "2", "username=", "lanplus=1"]));
    assert.match(node.text(FILE), /\tlevel 2\n/);
    assert.doesNotMatch(node.text(FILE), /username/);
    assert.match(node.text(FILE), /lanplus=1/);
    done(await cli([...DEVICE, "remove", "nodeB"]));
    assert.equal(node.text(FILE), "");
  });
});

Deno.test("a fence device is refused if it does not respond or belongs to another host", async () => {
  await withDaemon(async ({ node, cli }) => {
    node.power = { state: "failed", why: "fence_ipmilan exited with 1: login failed" };
    refused(await cli(ADD), "ha.fence-device-fails", /login failed/);
    node.power = { state: "off", why: "" };
    refused(await cli(ADD), "ha.fence-device-fails", /the device controls the wrong machine/);
    assert.equal(node.text(FILE), "");
    done(await cli([...ADD, "--unchecked"]));
    refused(await cli(ADD), "ha.fence-device-exists", /"nodeB"/);
    refused(
      await cli([...ADD.slice(0, -1), "--name", "x", "action=on"]),
      "ha.bad-fence-device",
      /action/,
    );
    refused(await cli([...DEVICE, "remove", "none"]), "ha.no-such-fence-device", /"none"/);
  });
});

Deno.test("fence-device refuses a malformed parameter without echoing it", async () => {
  const ran = await cli([...ADD, "secret"]);
  refused(ran, "cli.usage", /parameter 3 is not of the form NAME=VALUE/);
  assert.doesNotMatch(ran.err, /secret/);
  refused(
    await cli([...DEVICE, "remove", ".."]),
    "ha.no-such-fence-device",
    /not a valid device name/,
  );
});

Deno.test("a failing fence device causes a warning, unless its node is down", async () => {
  await withDaemon(({ node: { document } }) => {
    const fence_devices = [{ name: "board", node: "nodeB", why: "login failed" }];
    const status = { ...document, ha: { ...document.ha, fence_devices } };
    const found = warningsOf(status).filter(({ code }) => code === "ha.fence-device");
    assert.match(found[0]?.what ?? "", /board cannot control power to nodeB: login failed/);
    const nodes = document.nodes.map((each) => ({ ...each, state: "down" }));
    const codes = warningsOf({ ...status, nodes }).map(({ code }) => code);
    assert.ok(!codes.includes("ha.fence-device"));
    return Promise.resolve();
  });
});

Deno.test("fence-device test power-cycles an empty node after confirmation", async () => {
  await withDaemon(async ({ node, cli }) => {
    const test = [...DEVICE, "test", "nodeB"];
    refused(await cli(test), "ha.no-such-fence-device", /has no fence device/);
    done(await cli([...ADD, "--unchecked"]));
    refused(await cli(test), "ha.needs-consent", /would lose power once/);
    const own = [...ADD.map((word) => word === "nodeB" ? "nodeA" : word), "--unchecked"];
    done(await cli(own));
    refused(await cli([...DEVICE, "test", "nodeA", "--yes"]), "ha.node-unfit", /from another node/);
    const commands = withManager(node);
    const orders: string[] = [];
    let isOn = true;
    node.switchPower = (_device, action) => {
      orders.push(action);
      if (action !== "status") isOn = action === "on";
      // Each boot has a new id.
      if (action === "on") {
        const nodes = node.document.nodes.map((each) =>
          each.self ? each : { ...each, boot: "00000000000000ee" }
        );
        node.document = { ...node.document, nodes };
      }
      const state = action !== "status" ? "done" : isOn ? "on" : "off";
      return Promise.resolve({ state, why: "" });
    };
    assert.match(done(await cli([...test, "--yes"])).err, /"nodeB" power-cycled the node/);
    assert.deepEqual(orders, ["off", "status", "on"]);
    assert.deepEqual(commands, ["maintenance nodeB on", "maintenance nodeB off"]);
    node.switchPower = () => Promise.resolve({ state: "on", why: "" });
    refused(await cli([...test, "--yes"]), "ha.fence-device-fails", /still had power/);
    assert.equal(commands.at(-1), "maintenance nodeB off");
  });
});

Deno.test("a fence device that leaves the power on is refused by add and by test", async () => {
  await withDaemon(async ({ node, cli }) => {
    const why = "fence_ipmilan only cuts a host off";
    node.power = { state: "failed", why, isUnsafe: true };
    refused(await cli(ADD), "ha.fence-device-unsafe", /only cuts a host off/);
    done(await cli([...ADD, "--unchecked"]));
    const known = { name: "nodeB", agent: "fence_ipmilan", state: "failed", why, isUnsafe: true };
    node.streamView = () => ({ fenceDevices: [known] });
    withManager(node);
    const test = await cli([...DEVICE, "test", "nodeB", "--yes"]);
    refused(test, "ha.fence-device-unsafe", /"nodeB": fence_ipmilan only cuts a host off/);
    node.streamView = () => ({ fenceDevices: [{ name: "nodeB", state: "unknown" }] });
    refused(await cli([...DEVICE, "test", "nodeB"]), "ha.fence-device-unsafe", /only cuts/);
  });
});
