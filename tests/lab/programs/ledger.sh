#!/bin/bash
# ledger.sh DEVICE [PAUSE]: writes numbered blocks, and notes each whose write was acknowledged, with the time.
# It goes on after the last one that any host has noted, and reports the newest that are missing by then.
device=$1
blocks=4000
# A new process takes a lab host 20 ms, so each block starts only dd.
block() { printf -v block '%-4095s' "block $1"; }
host=$(< /proc/sys/kernel/hostname)
exec 9<> <(:)
last=$(tail -q -n 1 /lab/ledger.h* 2> /dev/null | sort -n | tail -n 1)
last=${last%% *}
last=${last:-0}
for ((at = last > 30 ? last - 30 : 1; at <= last; at++)); do
  block "$at"
  [ "$(dd if="$device" bs=4096 skip=$((at % blocks)) count=1 iflag=direct status=none)" = "$block" ] ||
    echo "block $at of $last is missing" >> "/lab/missing.$host"
done
for ((at = last + 1; ; at++)); do
  block "$at"
  dd of="$device" bs=4096 seek=$((at % blocks)) oflag=direct,dsync conv=notrunc status=none <<< "$block" || exit 1
  echo "$at ${EPOCHREALTIME/./}" >> "/lab/ledger.$host"
  [ -z "$2" ] || read -r -t "$2" -u 9
done
