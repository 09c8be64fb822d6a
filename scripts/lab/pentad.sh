#!/bin/sh
# Inside a lab host: runs pentad's executable.
#
# Deno keeps compiled code in an SQLite database. Kernels that share its files damage it, because they do
# not see each other's locks. So each host has a copy on its own disk, where it survives a reboot.
set -e
shared=$(echo /lab/cache/*/cache)
exec 8> /run/compiled.lock
flock 8
if ! mountpoint -q "$shared"; then
  [ -d /disk/compiled ] || { cp -r "$shared" /disk/compiled && sync -f /disk/compiled; }
  mount --bind /disk/compiled "$shared"
fi
exec 8>&-
exec env PENTAD_CACHE=/lab/cache NO_COLOR=1 /lab/pentad "$@"
