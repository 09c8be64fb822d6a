/** The calls that pentad makes of the device mapper, and their answers. Each row builds on the earlier ones. @module */

export type Case = readonly [what: string, script: string, answer: RegExp];

/** The pool has 512 chunks of 64 KiB in two segments. The file system has 24 MiB. */
export const PRELUDE = String.raw`
dm() { dmsetup --noudevsync --noudevrules --verifyudev "$@"; }
try() { "$@" && echo accepted; }
pool="thin-pool /dev/mapper/t.meta /dev/mapper/t.data 128 0 1 no_discard_passdown"
meta='0 8192 linear /dev/shared 2048'
data='0 32768 linear /dev/shared 65536,32768 32768 linear /dev/shared 16384'
activate() { dm create --concise "t.meta,,,rw,$meta;t.data,,,rw,$data;t.pool,,,rw,0 65536 $pool"; }
map() { dm create --concise "t.$1,,,rw,0 49152 thin /dev/mapper/t.pool $2"; }
send() { dm message t.pool 0 "$1"; }
status() { dm status --noflush t.pool; }
used() { status | sed -E 's|.* ([0-9]+)/[0-9]+ [-0-9]+ [a-z].*|\1|'; }
snap() { dm suspend --nolockfs t.live && send "create_snap $1 $2"; dm resume --nolockfs t.live; }
put() { yes $2 | dd of=/dev/mapper/t.$1 bs=64k seek=$3 count=$4 iflag=fullblock oflag=direct conv=fsync status=none; }
get() { dd if=/dev/mapper/t.$1 bs=64k skip=$2 count=1 iflag=direct status=none | head -n 1 | tr -d '\0'; }
await() { until "$@"; do sleep 0.1; done; }
is_full() { status | grep -q out_of_data_space; }
is_claimed() { perl -MFcntl -e 'print sysopen(F, "/dev/shared", O_EXCL) ? "free" : "claimed"'; }
mkdir -p /run/live /run/view`;

const BUSY = /^(?![^]*accepted)[^]*Device or resource busy/;
const INVALID = /^(?![^]*accepted)[^]*Invalid argument/;
const NO_DATA = /^(?![^]*accepted)[^]*No data available/;
const REFUSED = /^(?![^]*accepted)[^]+/;
const SILENT = /^$/;

const XML =
  `<superblock uuid="" time="0" transaction="0" data_block_size="128" nr_data_blocks="512">
<device dev_id="0" mapped_blocks="9" transaction="0" creation_time="0" snap_time="0">
<range_mapping origin_begin="1" data_begin="0" length="9" time="0"/></device></superblock>`;

export const BEFORE_CUT: readonly Case[] = [
  ["no mappings", "dm targets | grep -c ^thin-pool; dm ls", /^1\nNo devices found$/],
  ["an absent mapping", "try status", REFUSED],
  [
    "a mounted disk",
    "mkfs.ext4 -q /dev/shared 512k > /run/said 2>&1; mount /dev/shared /run/live; try activate; umount /run/live",
    BUSY,
  ],
  [
    "a segment beyond the end",
    "try dm create t.x --table '0 999999 linear /dev/shared 0'",
    INVALID,
  ],
  ["a gap in a table", "try dm create t.x --table '8 8 linear /dev/shared 0'", INVALID],
  ["refusals leave nothing", "dm ls; is_claimed", /^No devices found\nfree$/],
  [
    "a new pool",
    "activate; status",
    /^0 65536 thin-pool 0 \d+\/1024 0\/512 - rw no_discard_passdown queue_if_no_space - \d+$/,
  ],
  ["its magic", "od -An -tu8 -j32 -N8 /dev/mapper/t.meta", /^27022010$/],
  ["it claims the disk", "is_claimed", /^claimed$/],
  ["a name that exists", "try activate", BUSY],
  ["a volume that does not exist", "try map live 1", NO_DATA],
  ["a snapshot of it", "try send 'create_snap 2 1'", NO_DATA],
  ["its deletion", "try send 'delete 1'", NO_DATA],
  ["an unknown message", "try send 'create 1'", INVALID],
  ["a volume", "send 'create_thin 1'; map live 1; dm table t.live", /^0 49152 thin \d+:\d+ 1$/],
  ["the list", "dm ls | sort", /^(t\.(data|live|meta|pool)\t\(\d+:\d+\)\n?){4}$/],
  ["an ID that exists", "try send 'create_thin 1'", /File exists/],
  ["the deletion of a mapped volume", "try send 'delete 1'", BUSY],
  ["the removal of a pool in use", "try dm remove t.pool", BUSY],
  ["the removal of an open volume", "try dm remove t.live 3< /dev/mapper/t.live", BUSY],
  ["writes take chunks", "put live one 0 300; used; get live 299; get live 300", /^300\none$/],
  ["a snapshot takes none", "snap 2 1; used", /^300$/],
  [
    "it keeps its content",
    "put live two 0 100; map view 2; used; get live 0; get view 0",
    /^400\ntwo\none$/,
  ],
  [
    "a suspended volume keeps writes waiting",
    `dm suspend --nolockfs t.live; put live ten 0 1 & send 'create_snap 3 1'
    dm resume --nolockfs t.live; wait; map x 3; get x 0; get live 0; dm remove t.x; send 'delete 3'`,
    /^two\nten$/,
  ],
  ["a dump without a reservation", "try thin_dump --metadata-snap /dev/mapper/t.meta", REFUSED],
  ["a check of metadata in use", "try thin_check /dev/mapper/t.meta", REFUSED],
  [
    "a dump",
    `send reserve_metadata_snap; thin_dump --metadata-snap --dev-id 2 /dev/mapper/t.meta |
      awk -F '"' '/<single/ { sum++ } /<range/ { sum += $6 } END { print sum }'`,
    /^300$/,
  ],
  ["a second reservation", "try send reserve_metadata_snap", BUSY],
  ["a second release", "send release_metadata_snap; try send release_metadata_snap", INVALID],
  [
    "a wiped mapping fails its readers",
    "exec 3< /dev/mapper/t.view; dm wipe_table --force --nolockfs --noflush t.view; dm table t.view; get view 0",
    /^0 49152 error\s[^]*Input\/output error/,
  ],
  [
    "a full pool keeps a write waiting until a snapshot goes",
    "put live six 100 200 & await is_full; used; send 'delete 2'; wait $! && get live 299; used",
    /^512\nsix\n300$/,
  ],
  [
    "a discard frees chunks",
    "dm remove t.view; blkdiscard -f /dev/mapper/t.live 2> /run/said; send 'create_thin 9'; used",
    /^0$/,
  ],
  [
    "a file system",
    `mkfs.ext4 -q -b 4096 -E nodiscard /dev/mapper/t.live; mount /dev/mapper/t.live /run/live
    echo old > /run/live/file; sync -f /run/live; snap 4 1; echo new > /run/live/file
    sync -f /run/live; findmnt -no SOURCE /run/live`,
    /^\/dev\/mapper\/t\.live$/,
  ],
  ["the removal of a mounted volume", "try dm remove t.live", BUSY],
  [
    "a suspension with a freeze writes everything out",
    "echo dirty > /run/live/unflushed; dm suspend t.live; send 'create_snap 5 1'; dm resume t.live",
    SILENT,
  ],
  ["a reservation is left behind", "send reserve_metadata_snap", SILENT],
];

export const AFTER_CUT: readonly Case[] = [
  ["the mappings have gone", "dm ls; is_claimed", /^No devices found\nfree$/],
  [
    "the volumes have not",
    `activate; map live 1; mount /dev/mapper/t.live /run/live; cat /run/live/file
    show() { map view $1; mount -o ro /dev/mapper/t.view /run/view; cat /run/view/$2
      umount /run/view; dm remove t.view; }
    show 4 file; show 5 unflushed`,
    /^new\nold\ndirty$/,
  ],
  ["nor has the reservation", "try send reserve_metadata_snap", BUSY],
  [
    "growth",
    `dm reload t.data --table "$(echo "$data,65536 32768 linear /dev/shared 131072" | tr , '\\n')"
    dm reload t.live --table '0 57344 thin /dev/mapper/t.pool 1'
    dm resume --nolockfs t.data; dm reload t.pool --table "0 98304 $pool"
    dm resume --nolockfs t.pool; dm resume --nolockfs t.live
    status | grep -o /768; blockdev --getsz /dev/mapper/t.live`,
    /^\/768\n57344$/,
  ],
  [
    "removal frees the disk",
    "umount /run/live; dm remove t.live t.pool t.data t.meta; ls /dev/mapper | grep -vx control; is_claimed",
    /^free$/,
  ],
  ["a pool that has shrunk", "try activate", INVALID],
  ["the others stay", "dm ls | sort", /^t\.data\s\S+\nt\.meta\s\S+$/],
  [
    "metadata that is none",
    `put meta junk 0 1; try dm create t.pool --table "0 65536 $pool"`,
    /^(?![^]*accepted)[^]*Block device required/,
  ],
  [
    "restored metadata maps what is there",
    `echo '${XML}' > /run/xml; truncate -s 4M /srv/restored
    thin_restore -q -i /run/xml -o /srv/restored
    dd if=/srv/restored of=/dev/mapper/t.meta bs=1M oflag=direct status=none; put data old 0 1
    thin_check /dev/mapper/t.meta > /run/said 2>&1 || cat /run/said
    dm create t.pool --table "0 65536 $pool"
    map live 0; used; get live 0; get live 1`,
    /^9\nold$/,
  ],
];
