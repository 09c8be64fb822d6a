/** How changes to a disk affect its description, and which DRBD resources can be adopted. */
import assert from "node:assert/strict";
import type { ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { newDisk } from "../../../mod/cli/disk/add.ts";
import { adopted } from "../../../mod/cli/disk/adopt.ts";
import { parseResource } from "../../../mod/cli/disk/drbd_resource.ts";
import { withCopyAt } from "../../../mod/cli/disk/replace.ts";

const DISK: ReplicatedDisk = {
  ...newDisk({ nodes: ["a", "b"], request: { from: ["/dev/sdb"] }, disks: new Map() }),
  ...{ current: ["a", "b"], isNew: false },
};

Deno.test("a relocated copy starts out empty, and immediately counts as old", () => {
  const moved = withCopyAt(DISK, { from: "b", node: "c", size: 2 ** 30 });
  assert.deepEqual([moved.nodes, moved.current], [["a", "c"], ["a"]]);
  assert.deepEqual(moved.devices, { a: "/dev/sdb", c: "*" }, "a volume of the same size is made");
  assert.equal(moved.size, 2 ** 30);
  const replaced = withCopyAt(DISK, { from: "b", node: "b", place: "/dev/sdc", size: null });
  assert.deepEqual([replaced.devices.b, replaced.overwritten], ["/dev/sdc", []]);
  const anew = withCopyAt({ ...DISK, current: ["a"], rejected: ["b"] }, {
    ...{ from: "b", node: "b", size: null },
  });
  assert.deepEqual([anew.rejected, anew.overwritten], [[], ["b"]]);
  const inFile = { ...DISK, size: 2 ** 30, devices: { ...DISK.devices, b: "/srv/data.img" } };
  const again = withCopyAt(inFile, { from: "b", node: "b", size: null });
  assert.deepEqual([again.devices.b, again.overwritten], ["/srv/data.img", ["b"]]);
});

Deno.test("the only current copy cannot be relocated", () => {
  const old = { ...DISK, current: ["b"] };
  assert.throws(
    () => withCopyAt(old, { from: "b", node: "c", size: 1 }),
    /only b has all the data/,
  );
  assert.throws(() => withCopyAt(DISK, { from: "c", node: "d", size: 1 }), /c has no copy/);
  assert.throws(
    () => withCopyAt(DISK, { from: "b", node: "a", size: 1 }),
    /a already has the other copy/,
  );
});

/** Printed by `drbdadm dump-xml` of drbd-utils 9.22; `host`: the attributes of its hosts. */
function dump({ file = "/etc/drbd.d/r0.res", metadata = "internal", more = "" } = {}): string {
  const host = (name: string, address: string) => `
    <host name="${name}">
        <volume vnr="0">
            <device minor="0">/dev/drbd0</device>
            <disk>/dev/vg0/r0</disk>
            <meta-disk>${metadata}</meta-disk>
        </volume>${more}
        <address family="ipv4" port="7788">${address}</address>
    </host>`;
  return `<resource name="r0" conf-file-line="${file}:1">${host("one", "192.0.2.1")}${
    host("two", "192.0.2.2")
  }
    <section name="net">
    </section>
</resource>
`;
}

Deno.test("a DRBD resource keeps its device, port and addresses", () => {
  const found = parseResource("r0", dump());
  assert.ok(typeof found !== "string", String(found));
  const members = [
    { name: "one", peer: "10.0.0.1:5405" },
    { name: "b", peer: "192.0.2.2:5405" },
    { name: "c", peer: "10.0.0.3:5405" },
  ];
  const disk = adopted(found, members);
  assert.ok(typeof disk !== "string", String(disk));
  assert.deepEqual([disk.minor, disk.port, disk.nodes], [0, 7788, ["b", "one"]]);
  assert.deepEqual(disk.addresses, { one: "192.0.2.1", b: "192.0.2.2" });
  assert.deepEqual([disk.current, disk.isNew], [["b", "one"], false]);
  assert.match(String(adopted(found, members.slice(0, 1))), /two is not a node of this cluster/);
});

Deno.test("parseResource() explains why a resource cannot be adopted", () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ["", /reports no resource/],
    [dump().replaceAll("r0", "r1"), /reports no resource/],
    [dump({ file: "/etc/drbd.conf" }), /is defined in \/etc\/drbd.conf/],
    [dump({ metadata: "/dev/vg0/meta" }), /metadata is on another device/],
    [dump({ more: '<volume vnr="1"></volume>' }), /more than one volume/],
    [dump().replace("</resource>", '<host name="three"></host></resource>'), /has 3 hosts/],
    [dump().replace('port="7788"', 'port="7789"'), /different device numbers or ports/],
  ];
  for (const [xml, why] of cases) assert.match(String(parseResource("r0", xml)), why);
});
