/**
 * The scripts that send and receive a snapshot of a thin volume. Only the blocks that differ from
 * the last common snapshot are read: thin_delta(8) finds them in the pool's metadata.
 *
 * The stream is a line `BASE SIZE TOTAL`, a line `data OFFSET LENGTH` before the bytes of each range, a
 * line `none OFFSET LENGTH` for each range that became empty, and a line `end`.
 *
 * @module
 */
import type { SnapshotId } from "../../../base/cluster/scheduled_copy.ts";

/** Fraction of a pool that a transfer leaves free for the other volumes. */
const SPARE = 0.05;
/** A lock file: only one program at a time can read the metadata of an active LVM thin pool. */
const LOCK = "/run/lock/pentad-thin";

/**
 * Turns the output of thin_delta(8) or thin_dump(8) into byte ranges, and merges adjacent ranges.
 */
const RANGES = `
function field(name,  at) {
  for (at = 1; at < NF; at += 2) if ($at ~ " " name "=$") return $(at + 1)
}
function print_range() { if (length_ > 0) printf "%s %.0f %.0f\\n", what, from, length_ }
function add(kind, begin, count) {
  begin *= block; count *= block
  if (begin + count > size) count = size - begin
  if (kind == what && begin == from + length_) { length_ += count; return }
  print_range(); what = kind; from = begin; length_ = count
}
/<superblock / { block = 512 * field("data_block_size") }
/<(different|right_only) / { add("data", field("begin"), field("length")) }
/<left_only / { add("none", field("begin"), field("length")) }
/<range_mapping / { add("data", field("origin_begin"), field("length")) }
/<single_mapping / { add("data", field("origin_block"), 1) }
END { print_range() }`;

/**
 * Returns the script that writes a local snapshot to stdout. `prefix` is the start of the
 * snapshot's name, as `GROUP/VOLUME`.
 */
export function sendScript(
  { group, prefix, id, bases }: {
    readonly group: string;
    readonly prefix: string;
    readonly id: SnapshotId;
    readonly bases: readonly SnapshotId[];
  },
): string {
  return `
    set -e
    field() { lv lvs --noheadings -o "$1" "$2" | tr -d ' '; }
    new=${prefix}-${id} base=none
    lv lvs $new > /dev/null 2>&1 || { echo "the snapshot ${id} is gone" >&2; exit 1; }
    for each in ${bases.join(" ")}; do
      ! lv lvs ${prefix}-$each > /dev/null 2>&1 || { base=$each; break; }
    done
    lv lvchange -ay -K $new > /dev/null
    # As long as somebody has it open, nobody removes it.
    exec 4< /dev/$new
    size=$(blockdev --getsize64 /dev/$new)
    pool=$(field lv_dm_path ${group}/$(field pool_lv $new))
    exec 9> ${LOCK}
    flock 9
    free() { dmsetup message $pool-tpool 0 release_metadata_snap; }
    reserve() { dmsetup message $pool-tpool 0 reserve_metadata_snap; }
    # A transfer that was killed may have left it reserved.
    reserve 2> /dev/null || { free; reserve; }
    trap free EXIT
    if [ $base = none ]
    then found=$(thin_dump -m --dev-id $(field thin_id $new) \${pool}_tmeta)
    else
      found=$(thin_delta -m --thin1 $(field thin_id ${prefix}-$base) --thin2 $(field thin_id $new) \\
        \${pool}_tmeta)
    fi
    trap - EXIT
    free
    exec 9>&-
    ranges=$(echo "$found" | awk -F '"' -v size=$size '${RANGES}')
    echo "$base $size $(echo "$ranges" | awk '/^data/ { all += $3 } END { printf "%.0f", all }')"
    echo "$ranges" | while read -r what from length; do
      [ -n "$what" ] || continue
      echo "$what $from $length"
      [ $what = none ] || nice dd if=/dev/$new bs=1M status=none \\
        iflag=skip_bytes,count_bytes,fullblock skip=$from count=$length
    done
    echo end
    exec 4<&-
    lv lvchange -an $new > /dev/null 2>&1 || :`;
}

/** Returns the script that receives a snapshot into the volume `part`. */
export function receiveScript(
  { group, prefix, part }: {
    readonly group: string;
    readonly prefix: string;
    readonly part: string;
  },
): string {
  return `
    set -e
    read -r base size total
    [ -n "$total" ] || exit 1
    room='{ free = $2 * (1 - $3 / 100 - ${SPARE}); if (free >= need) print $1 }'
    # The snapshots of a volume share its pool.
    pool=$([ $base = none ] || lv lvs --noheadings -o pool_lv ${prefix}-$base | tr -d ' ')
    pool=$(lv lvs --noheadings --units b --nosuffix -S segtype=thin-pool \\
      -o lv_name,lv_size,data_percent ${group}\${pool:+/$pool} | awk -v need=$total "$room" | head -n 1)
    [ -n "$pool" ] || { echo "no thin pool in ${group} has room for $total bytes" >&2; exit 1; }
    if [ $base = none ]
    then lv lvcreate -V \${size}b -T ${group}/$pool -n ${part}
    else lv lvcreate -s -prw -kn -ay -n ${part} ${prefix}-$base
    fi > /dev/null
    device=/dev/${group}/${part} whole=no
    [ $(blockdev --getsize64 $device) = $size ] ||
      lv lvresize -f -L \${size}b ${group}/${part} > /dev/null
    while read -r what from length; do
      case $what in
        data) dd of=$device bs=1M status=none conv=notrunc \\
          iflag=count_bytes,fullblock count=$length oflag=seek_bytes seek=$from ;;
        none) blkdiscard -f -o $from -l $length $device 2> /dev/null ||
          blkdiscard -f -z -o $from -l $length $device ;;
        end) whole=yes; break ;;
      esac
    done
    [ $whole = yes ]
    sync $device
    lv lvchange -an ${group}/${part}
    lv lvchange -pr -ky ${group}/${part}`;
}
