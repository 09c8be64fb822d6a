/** A pair with thin pools, whose first host serves many files. Both are prepared while they are off. @module */
import { SITE, UPLOADS } from "../../../../scripts/bench/outage/clusters/web.ts";
import { RECOMMENDED } from "../../../../scripts/build/packages/deb.ts";
import { provideImage } from "../../../../scripts/lab/debian/image.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { BootedSite, type BootedSiteOptions, NODE_NAMES } from "../site.ts";

export const POOL = "store/pool";
const TREE = "/var/www/tree";
const PACKAGES = ["nginx", "lvm2", "thin-provisioning-tools"];
/** The root needs inodes for the original and for the way back, and has one for each 16 KiB. */
const ROOT_KIB_PER_FILE = 2 * 16;
const ROOT_KIB_MIN = 24 * 1024 ** 2;
/** A million inodes take a gigabyte of the cache, and each file has two during a copy. */
const MEMORY = "4G";
const MAPPINGS_LIMIT = "/proc/sys/vm/max_map_count";
/** One for each page of a host's memory. */
const MAPPINGS = 1024 ** 2;

const PRINT_DIGEST = `(cd ${TREE}; {
  find . -type f -printf '%p %s %m %U %T@\\n'; find . -type f -size +0 -exec md5sum {} +
} | LC_ALL=C sort | md5sum)`;

/** Fails unless each file has the name, attributes and content that it was created with. */
export const CHECK_FILES = `${PRINT_DIGEST} | cmp - /root/digest`;

/** A lab host has only one disk, so the volume group is in a sparse file. */
const INSTALL = `echo '${SITE}' > /etc/nginx/sites-available/default
install -d -o www-data ${UPLOADS}
sed -i s/errors=/noinit_itable,errors=/ /etc/fstab
echo 'activation { monitoring = 0 reserved_memory = 0 }' > /etc/lvm/lvmlocal.conf
truncate --size 17G /var/store
cat > /etc/systemd/system/store.service <<END
[Unit]
Before=pentad.service ssh.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=losetup --direct-io=on --find /var/store
[Install]
WantedBy=multi-user.target
END
systemctl enable store`;

const CREATE_POOL = `lvs ${POOL} && exit
vgcreate store /dev/loop0; lvcreate --type thin-pool --size 16G --name ${POOL}; sync`;

/**
 * Raises this machine's limit of mappings until the result is disposed of. Each scattered page of a
 * lab host's process takes one, so the kernel's default can kill a process of 256 MiB.
 */
export function allowLargeProcesses(): Disposable {
  const before = Deno.readTextFileSync(MAPPINGS_LIMIT);
  if (Number(before) >= MAPPINGS) return { [Symbol.dispose]() {} };

  Deno.writeTextFileSync(MAPPINGS_LIMIT, `${MAPPINGS}`);
  return { [Symbol.dispose]: () => Deno.writeTextFileSync(MAPPINGS_LIMIT, before) };
}

/** Boots the machines. nodeA has so many files, a thousand in each directory. */
export async function makeLargeSite(
  options: BootedSiteOptions,
  files: number,
): Promise<BootedSite> {
  const image = await provideImage("pools", [...RECOMMENDED, ...PACKAGES]);
  const disk = Deno.makeTempFileSync({ prefix: "pentad-large-" });
  try {
    await must("cp", "--sparse=always", image.disk, disk);
    await must("resize2fs", disk, `${ROOT_KIB_MIN + files * ROOT_KIB_PER_FILE}K`);
    const scripts = { nodeA: `${INSTALL}\n${scriptFiles(files)}`, nodeB: INSTALL };
    return await BootedSite.makeBare({
      ...options,
      image: { ...image, disk },
      scripts,
      memory: MEMORY,
    }, 0);
  } finally {
    Deno.removeSync(disk);
  }
}

/** Gives each node its thin pool, unless it has one. */
export async function createPools(site: BootedSite): Promise<void> {
  await Promise.all(NODE_NAMES.map((node) => site.run(node, CREATE_POOL)));
}

/** Only one file in a hundred has content, because the lab ends up with four copies of each. */
function scriptFiles(files: number): string {
  return `mkdir ${TREE}; cd ${TREE}
perl -e 'for (0 .. ${files - 1}) {
  $folder = int($_ / 1000); mkdir $folder unless $_ % 1000;
  open FILE, ">", "$folder/$_" or die $!; print FILE "$_ " x 500 unless $_ % 100;
}'
${PRINT_DIGEST} > /root/digest`;
}
