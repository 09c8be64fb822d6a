/**
 * The scripts that send and receive a snapshot of a thin volume. Only the blocks that differ from
 * the last common snapshot are read: thin_delta(8) finds them in the pool's metadata.
 *
 * The stream is a line `BASE SIZE CHUNK`, a line `data OFFSET LENGTH` for each range that is sent, a
 * line `none OFFSET LENGTH` for each range that became empty, a line `end`, the bytes of the ranges,
 * and another line `end`. The list comes first, so that the receiver can count the chunks that it
 * needs in its own pool, which may be larger than the sender's.
 *
 * @module
 */
import type { SnapshotId } from "../../../base/cluster/scheduled_copy.ts";

/** Fraction of a pool that a transfer leaves free for the other volumes. */
const SPARE = 0.05;
/**
 * Maximum usage of a pool's data or metadata for making a snapshot. After a snapshot, writes need
 * new space, and fail if there is none.
 */
export const FULL_PERCENT = 90;
/** Stops a script if thin_delta(8) is a version that can leave out changed blocks. */
export const CHECK_THIN_DELTA = `
    case $(thin_delta -V) in 1.0.[0-5] | *" "1.0.[0-5])
      echo "thin_delta 1.0.0 to 1.0.5 can miss changed blocks: upgrade thin-provisioning-tools" >&2
      exit 1
    esac`;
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
  if (begin >= size) return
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

export const FIELD_FUNCTION = `field() { lv lvs --noheadings -o "$1" "$2" | tr -d ' '; }`;

/**
 * Sets `ranges` to what turns the thin volume `$old`, or an empty one, into `$new`, within `$size`
 * bytes. Needs {@link FIELD_FUNCTION}.
 */
export const FIND_RANGES = `
    pool=$(field lv_dm_path $(field vg_name $new)/$(field pool_lv $new))
    exec 9> ${LOCK}
    flock 9
    free() { dmsetup message $pool-tpool 0 release_metadata_snap; }
    reserve() { dmsetup message $pool-tpool 0 reserve_metadata_snap; }
    # A transfer that was killed may have left it reserved.
    reserve 2> /dev/null || { free; reserve; }
    trap free EXIT
    if [ -z "$old" ]
    then found=$(thin_dump -m --dev-id $(field thin_id $new) \${pool}_tmeta)
    else
      found=$(thin_delta -m --thin1 $(field thin_id $old) --thin2 $(field thin_id $new) \\
        \${pool}_tmeta)
    fi
    trap - EXIT
    free
    exec 9>&-
    ranges=$(echo "$found" | awk -F '"' -v size=$size '${RANGES}')`;

/**
 * Turns the sender's ranges into the receiver's work. A pool ignores the discard of part of a chunk,
 * so such parts are overwritten with zeros.
 */
const WORK = `
function put(what, from, to) { if (to > from) printf "%s %.0f %.0f\\n", what, from, to - from }
$1 == "data" { put("data", $2, $2 + $3) }
$1 == "none" {
  first = chunk * int(($2 + chunk - 1) / chunk); last = chunk * int(($2 + $3) / chunk)
  if (first >= last) put("zero", $2, $2 + $3)
  else { put("zero", $2, first); put("none", first, last); put("zero", last, $2 + $3) }
}`;

/** Adds up the bytes of all chunks that the work writes to. */
const NEED = `
$1 == "data" || $1 == "zero" {
  first = int($2 / chunk); end = int(($2 + $3 + chunk - 1) / chunk)
  if (first < done) first = done
  if (end > first) { count += end - first; done = end }
}
END { printf "%.0f", count * chunk }`;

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
    ${FIELD_FUNCTION}
    new=${prefix}-${id} base=none
    lv lvs $new > /dev/null 2>&1 || { echo "the snapshot ${id} is gone" >&2; exit 1; }
    for each in ${bases.join(" ")}; do
      ! lv lvs ${prefix}-$each > /dev/null 2>&1 || { base=$each; break; }
    done
    ${CHECK_THIN_DELTA}
    lv lvchange -ay -K $new > /dev/null
    # As long as somebody has it open, nobody removes it.
    exec 4< /dev/$new
    size=$(blockdev --getsize64 /dev/$new)
    chunk=$(lv lvs --noheadings --units b --nosuffix -o chunk_size ${group}/$(field pool_lv $new))
    old=${prefix}-$base
    [ $base != none ] || old=
    ${FIND_RANGES}
    echo $base $size $chunk
    [ -z "$ranges" ] || echo "$ranges"
    echo end
    echo "$ranges" | while read -r what from length; do
      [ "$what" != data ] || nice dd if=/dev/$new bs=1M status=none \\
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
    read -r base size sent_chunk
    [ -n "$sent_chunk" ] || exit 1
    # Only the shell reads no further than the line that it needs.
    ranges=$(while read -r line; do [ "$line" != end ] || exit 0; echo "$line"; done; exit 1)
    ${choosePool(group, prefix)}
    if [ $base = none ]
    then lv lvcreate -V \${size}b -T ${group}/$pool -n ${part}
    else lv lvcreate -s -prw -kn -ay -n ${part} ${prefix}-$base
    fi > /dev/null
    device=/dev/${group}/${part}
    [ $(blockdev --getsize64 $device) = $size ] ||
      lv lvresize -f -L \${size}b ${group}/${part} > /dev/null
    exec 5<&0
    echo "$work" | while read -r what from length; do
      case $what in
        data) dd of=$device bs=1M status=none conv=notrunc \\
          iflag=count_bytes,fullblock count=$length oflag=seek_bytes seek=$from <&5 ;;
        none) blkdiscard -f -o $from -l $length $device 2> /dev/null ||
          blkdiscard -f -z -o $from -l $length $device ;;
        zero) dd if=/dev/zero of=$device bs=1M status=none conv=notrunc \\
          iflag=count_bytes count=$length oflag=seek_bytes seek=$from ;;
      esac
    done
    read -r last
    [ "$last" = end ]
    sync -d $device
    lv lvchange -an ${group}/${part}
    lv lvchange -pr -ky ${group}/${part}`;
}

/**
 * Returns the part of a script that sets `pool` to a pool that can take `$ranges`, and `work` to what
 * has to be done there.
 */
function choosePool(group: string, prefix: string): string {
  return `
    # The snapshots of a volume share its pool.
    only=$([ $base = none ] || lv lvs --noheadings -o pool_lv ${prefix}-$base | tr -d ' ')
    pool= why="volume group ${group} has no thin pool"
    for each in $(lv lvs --noheadings --units b --nosuffix --separator : -S segtype=thin-pool \\
      -o lv_name,chunk_size,lv_attr,lv_size,data_percent,metadata_percent ${group}\${only:+/$only})
    do
      set -- $(echo "$each" | tr : ' ')
      work=$(echo "$ranges" | awk -v chunk=$2 '${WORK}')
      need=$(echo "$work" | awk -v chunk=$2 '${NEED}')
      # A pool that is not active reports no usage.
      used=\${5:-0} metadata=\${6:-0}
      if [ $((sent_chunk % $2)) != 0 ] && [ "$(echo $3 | cut -c 8)" != z ]
      then why="thin pool $1 has other chunks than the source, and would not zero their unused parts"
      elif [ \${metadata%.*} -ge ${FULL_PERCENT} ]
      then why="the metadata of thin pool $1 is $metadata % full"
      elif awk "BEGIN { exit !($4 * (1 - $used / 100 - ${SPARE}) >= $need) }"
      then pool=$1; break
      else why="no thin pool in ${group} has room for $need bytes"
      fi
    done
    [ -n "$pool" ] || { echo "$why" >&2; exit 1; }`;
}
