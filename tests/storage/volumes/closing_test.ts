/** What becomes of a volume that is active, but not open yet, when its daemon exits. */
import assert from "node:assert/strict";
import { VolumeLabels } from "../../../mod/base/volumes/labels.ts";
import { printVolume, volumePath } from "../../../mod/base/volumes/volume.ts";
import { LocalVolume } from "../../../mod/daemon/volumes/local_volume.ts";
import { Mapping } from "../../../mod/daemon/volumes/mappings.ts";
import { OwnerFiles } from "../../../mod/daemon/volumes/owner_files.ts";
import { Volumes } from "../../../mod/daemon/volumes/service.ts";

const NAME = "vm-100-disk-0";

function replaceMethod<T, Key extends keyof T>(target: T, key: Key, method: T[Key]): Disposable {
  const original = target[key];
  target[key] = method;
  return { [Symbol.dispose]: () => void (target[key] = original) };
}

Deno.test("an unopened volume survives a restart of the daemon, but not a stop", async () => {
  let releases = 0;
  const facts = { mapping: "active", isOpen: false } as const;
  using host = new DisposableStack();
  host.use(replaceMethod(Mapping.prototype, "inspect", () => Promise.resolve(facts)));
  host.use(replaceMethod(LocalVolume.prototype, "release", () => Promise.resolve(++releases > 0)));
  host.use(replaceMethod(OwnerFiles.prototype, "update", () => {}));

  const idle = { snapshots: [], claim: null, rollback: null, remains: null };
  const data = printVolume({ ...idle, name: NAME, storage: "pentad", bytes: 512 });
  const changes = [{ path: volumePath(NAME), kind: "file", data }];
  const runtime = { node: { config: { read: () => data } } };
  const records = { states: { of: () => ({ isPrimary: true }) } };

  for (const isRestart of [true, false]) {
    const volumes = new Volumes(
      { runtime, copies: { labels: new VolumeLabels(), records } } as never,
    );
    volumes.onFact({ fact: "config.applied", whole: true, changes } as never);
    await volumes.close({ isRestart });
    await volumes.close();
    assert.equal(releases, isRestart ? 0 : 1);
  }
});
