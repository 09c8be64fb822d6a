#!/bin/sh
# The first process of an emulated host. It prepares what a node needs, and then runs the commands
# that arrive on the serial console.
export PATH=/usr/local/bin:/sbin:/bin HOME=/root NO_COLOR=1
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t tmpfs run /run
mount -t cgroup2 cgroup /sys/fs/cgroup
/sbin/modprobe -a virtio_pci virtio_net virtio_blk crc32c_generic ext4 fuse lpc_ich iTCO_wdt
mount -t ext4 /dev/vda /var/lib
ip link set lo up
ip link set eth0 up
stty -echo
echo "<booted>"
while read -r line; do
  eval "$line" < /dev/null 2>&1
  echo "<exit $?>"
done
