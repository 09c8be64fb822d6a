/** `pentad disk` with nodes that succeed or fail in setting up their copies. */
import assert from "node:assert/strict";
import {
  diskPath,
  parseDisk,
  printDisk,
  type ReplicatedDisk,
} from "../../../mod/base/cluster/replicated_disk.ts";
import { EXIT } from "../../../mod/base/problem/problem.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { done, json, withDaemon } from "../world.ts";

const ADD = ["disk", "add", "data", "--from", "/dev/vg0/data"];
const CODES = {
  exists: "storage.disk-exists",
  none: "storage.no-disk",
  used: "storage.disk-used",
  copy: "storage.no-copy",
  fault: "storage.copy-unready",
  loss: "storage.would-lose",
  adoption: "storage.no-adoption",
} as const;

/** Makes the nodes react to a new disk. */
function answer(node: FakeNode, how: (disk: ReplicatedDisk) => ReplicatedDisk): void {
  const change = node.change.bind(node);
  node.change = async (ask) => {
    const outcome = await change(ask);
    const bytes = node.read(diskPath("data"));
    const disk = bytes === null ? null : parseDisk(bytes);
    if (disk?.isNew) node.put(diskPath("data"), new TextDecoder().decode(printDisk(how(disk))));
    return outcome;
  };
}

Deno.test("pentad disk add waits for both copies, and creates a resource for the disk", async () => {
  await withDaemon(async ({ node, cli }) => {
    assert.match(done(await cli([...ADD, "--dry-run"])).err, /nodeB will store a copy/);
    assert.equal(node.read(diskPath("data")), null);
    answer(node, (disk) => ({ ...disk, isNew: false, current: disk.nodes }));
    assert.equal(done(await cli(ADD)).out, "/dev/drbd200\n");
    const [disk] = json(await cli(["disk", "list", "--json"])).disks as readonly ReplicatedDisk[];
    assert.deepEqual(disk?.current, ["nodeA", "nodeB"]);
    const resources = new TextDecoder().decode(node.read("ha/resources.cfg") ?? new Uint8Array());
    assert.match(resources, /^disk: data$/m);
    assert.ok((await cli(ADD)).err.includes(CODES.exists));
  });
});

Deno.test("pentad disk add leaves nothing behind if a node cannot hold a copy", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, (disk) => ({ ...disk, faults: { nodeB: "/dev/vg0/data is not empty (ext4)" } }));
    const { code, err } = await cli(ADD);
    assert.equal(code, EXIT.failed);
    assert.ok(err.includes(CODES.copy) && err.includes("nodeB: /dev/vg0/data is not empty"), err);
    assert.equal(node.read(diskPath("data")), null);
  });
});

Deno.test("pentad disk remove refuses a disk that is in use or does not exist", async () => {
  await withDaemon(async ({ node, cli }) => {
    assert.ok((await cli(["disk", "remove", "data"])).err.includes(CODES.none));
    answer(node, (disk) => ({ ...disk, isNew: false }));
    done(await cli(ADD));
    const { resources } = node.document;
    const [any] = resources;
    assert.ok(any !== undefined);
    node.document = { ...node.document, resources: [{ ...any, id: "disk:data" as typeof any.id }] };
    assert.ok((await cli(["disk", "remove", "data"])).err.includes(CODES.used));
    const inUse = {
      ...{ name: "data", device: "/dev/drbd200", nodes: [], current: [], since: "", faults: [] },
      ...{ size_bytes: 1, writer: "nodeB", waits: false, work: null },
    };
    node.document = { ...node.document, resources: [], disks: [inUse] };
    assert.match((await cli(["disk", "remove", "data"])).err, /nodeB is the writer/);
    node.document = { ...node.document, disks: [] };
    done(await cli(["disk", "remove", "data"]));
    assert.equal(node.read(diskPath("data")), null);
  });
});

Deno.test("pentad disk grow, verify, use and replace update the record that the nodes read", async () => {
  await withDaemon(async ({ node, cli }) => {
    answer(node, (disk) => ({ ...disk, isNew: false, current: disk.nodes }));
    done(await cli(ADD));
    const stored = () => {
      const bytes = node.read(diskPath("data"));
      const disk = bytes === null ? null : parseDisk(bytes);
      assert.ok(disk !== null);
      return disk;
    };
    const change = (how: (disk: ReplicatedDisk) => ReplicatedDisk) =>
      node.put(diskPath("data"), new TextDecoder().decode(printDisk(how(stored()))));

    assert.match((await cli(["disk", "grow", "data", "+1G"])).err, /run this on nodeA or nodeB/);
    change((disk) => ({ ...disk, size: 2 ** 30 }));
    done(await cli(["disk", "grow", "data", "+1G"]));
    assert.equal(stored().size, 2 ** 31);
    assert.match((await cli(["disk", "grow", "data", "1G"])).err, /cannot be shrunk/);

    assert.equal((await cli(["--wait", "1", "disk", "verify", "data"])).code, EXIT.timeout);
    assert.equal(stored().comparison?.ended, null, "the node that uses the disk compares");
    change((disk) => ({ ...disk, comparison: { asked: 1, ended: 2, differed: 4096 } }));
    assert.match(done(await cli(["disk", "show", "data"])).out, /4 KiB differed/);

    change((disk) => ({ ...disk, current: ["nodeA"] }));
    assert.ok((await cli(["disk", "verify", "data"])).err.includes(CODES.fault));
    const use = ["disk", "use", "data", "--on", "nodeB"];
    const refused = await cli(use);
    assert.ok(refused.err.includes(CODES.loss) && refused.err.includes("only nodeA has it"));
    assert.deepEqual(stored().current, ["nodeA"]);
    done(await cli([...use, "--accept-loss"]));
    assert.deepEqual([stored().current, stored().rejected], [["nodeB"], ["nodeA"]]);
    assert.match(done(await cli(["disk", "show", "data"])).out, /nodeA.*quarantined/);
    const replaced = await cli(["--wait", "1", "disk", "replace", "data", "--on", "nodeA"]);
    assert.equal(replaced.code, EXIT.timeout);
    assert.deepEqual([stored().rejected, stored().overwritten], [[], ["nodeA"]]);
  });
});

Deno.test("pentad disk adopt explains why it cannot adopt a resource", async () => {
  await withDaemon(async ({ cli }) => {
    const { code, err } = await cli(["disk", "adopt", "nothing"]);
    assert.equal(code, EXIT.failed);
    assert.ok(err.includes(CODES.adoption), err);
  });
});
