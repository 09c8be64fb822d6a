#!/bin/bash
# The first process of a lab host. It runs twice: as init of the bare kernel, it builds the host's
# root and moves into it; there it runs again (INSIDE=1), until the host shuts down. LABDIR,
# LABHOST, LABNICS and LABMODULES come with the kernel's command line. See README.md here.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8

# A new process takes 50 ms here, so mount reads everything that it mounts from a list. It makes the
# directories itself.
mount_list() {
  echo "$1" > "$2"
  mount -a --fstab "$2"
}

build_root() {
  mount -t proc proc /proc
  mount -t tmpfs tmpfs /tmp
  cd /tmp || exit 1
  local kernel
  read -r kernel < /proc/sys/kernel/osrelease
  mkdir -p kernel/lib/modules own root
  ln -s "$LABMODULES/$kernel" kernel/lib/modules/
  modprobe -d /tmp/kernel overlay || exit 1
  mount -t ext4 /dev/ubda own || exit 1
  mkdir -p own/.changes own/.work own/.home
  mount -t overlay -o lowerdir=/,upperdir=/tmp/own/.changes,workdir=/tmp/own/.work root root || exit 1
  mkdir -p root/disk root/lab root/outside
  mount -n --move own root/disk
  mount -t hostfs -o "$LABDIR/share" share root/lab
  cd root && pivot_root . outside && INSIDE=1 exec chroot . /lab/host.sh
}

mount_all() {
  mount -t proc proc /proc
  umount -l /outside
  # The initiator does not sync its records, and incomplete ones are of no use after a power cut.
  mount_list "
sys    /sys           sysfs
dev    /dev           devtmpfs
pts    /dev/pts       devpts   X-mount.mkdir
tmpfs  /dev/shm       tmpfs    X-mount.mkdir,mode=1777
tmpfs  /run           tmpfs    mode=1777
tmpfs  /tmp           tmpfs    mode=1777
tmpfs  /etc/iscsi     tmpfs    X-mount.mkdir
cgroup /sys/fs/cgroup cgroup2
/disk/.home /root     none     bind
" /etc/fstab
  local kernel
  read -r kernel < /proc/sys/kernel/osrelease
  mkdir -p /etc/iscsi/{nodes,ifaces,send_targets} /run/lock /run/sshd /usr/lib/modules
  ln -sfn "$LABMODULES/$kernel" "/usr/lib/modules/$kernel"
  ln -sfn /proc/self/fd /dev/fd
  ln -sfn /proc/self/fd/0 /dev/stdin
  ln -sfn /proc/self/mounts /etc/mtab
}

# Replaces the kernel's own watchdog at /dev/watchdog by softdog. A file in the shared directory may
# contain its parameters: soft_noboot=1 simulates a watchdog that fails when it is needed. pentad would
# replace that one, so it gets a note that says that the module is sound.
watchdog() {
  local parameters=/lab/$LABHOST.softdog
  # shellcheck disable=SC2046
  modprobe softdog $([ ! -f "$parameters" ] || echo "$(< "$parameters")") && ln -sf watchdog1 /dev/watchdog
  [ -f "$parameters" ] || return 0
  mkdir -m 700 /run/pentad
  echo "$(< /proc/sys/kernel/random/boot_id) $(stat -c %i /sys/module/softdog) soft_noboot=0" > /run/pentad/softdog
}

network() {
  echo "$LABHOST" > /proc/sys/kernel/hostname
  echo "$LABHOST" > /etc/hostname
  printf '127.0.0.1 localhost\n::1 localhost\n%s\n' "$(< /lab/hosts)" > /etc/hosts
  : > /etc/resolv.conf
  local nic orders="link set lo up"
  for ((nic = 0; nic < LABNICS; nic++)); do
    orders+="
link set vec$nic name eth$nic
addr add 10.77.$nic.${LABHOST#h}/24 dev eth$nic
link set eth$nic up"
  done
  ip -batch - <<< "$orders"
}

# Lets root of any host log in to any other with the lab's one key, over the network for commands.
remote_login() {
  mkdir -p /root/.ssh /etc/ssh/ssh_config.d
  echo "Host h* 10.77.*
  IdentityFile /lab/keys/lab
  GlobalKnownHostsFile /lab/known_hosts" > /etc/ssh/ssh_config.d/lab.conf
  echo "
ListenAddress 10.77.0.${LABHOST#h}
HostKey /lab/keys/$LABHOST
AuthorizedKeysFile /lab/keys/lab.pub .ssh/authorized_keys
StrictModes no
UsePAM no
UseDNS no
PermitRootLogin yes
PasswordAuthentication no
MaxSessions 50
Subsystem sftp internal-sftp
SetEnv PATH=$PATH" > /run/sshd_config
  /usr/sbin/sshd -f /run/sshd_config
}

# Runs commands without a network: each arrives as a number over the serial line, and its text is in
# a file of the shared directory.
serve_console() {
  local box=/lab/$LABHOST number uptime
  exec 9< /dev/ttyS0
  read -r uptime _ < /proc/uptime
  echo "$uptime" > "$box/ready"
  while :; do
    IFS= read -r number <&9 || { sleep 0.5; continue; }
    [ -f "$box/$number.order" ] || continue
    { bash "$box/$number.order" < /dev/null > "$box/$number.output" 2>&1 9<&-
      echo $? > "$box/$number.code.new"
      mv "$box/$number.code.new" "$box/$number.code"; } &
  done
}

# Hands over to systemd, with nothing enabled but its journal and /disk/boot.sh. This script has done
# the rest of a boot already, and each further unit would cost a second.
become_systemd() {
  local units=/etc/systemd/system each
  if [ ! -e $units/lab-boot.service ]; then
    rm -rf ${units:?}/* /var/log/journal
    mkdir -p $units/{sysinit,sockets,timers,multi-user}.target.wants /etc/systemd/system-generators
    for each in /lib/systemd/system/{sysinit,sockets,timers,multi-user}.target.wants/*; do
      [[ $each == *journald.s* ]] || ln -s /dev/null "$units/${each#/lib/systemd/system/}"
    done
    for each in /lib/systemd/system-generators/systemd-*; do
      ln -s /dev/null "/etc/systemd/system-generators/${each##*/}"
    done
    ln -s /dev/null $units/systemd-remount-fs.service
    ln -s ../lab-boot.service $units/multi-user.target.wants/
    tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
    printf '%s\n' '[Unit]' ConditionPathExists=/disk/boot.sh '[Service]' ExecStart=/disk/boot.sh \
      KillMode=process > $units/lab-boot.service
    sync
  fi
  # systemd leaves this out if it finds the marks of a container, which this machine's root may have.
  mount --make-rshared /
  { until [ -S /run/systemd/private ]; do sleep 0.2; done; serve_console; } &
  exec /lib/systemd/systemd --unit=multi-user.target --show-status=0
}

[ -n "${INSIDE:-}" ] || build_root
unset INSIDE
cd / || exit 1
mount_all
watchdog
network
remote_login
[ ! -f /disk/early.sh ] || bash -e /disk/early.sh
[ ! -e "/lab/$LABHOST.systemd" ] || become_systemd
[ ! -x /disk/boot.sh ] || setsid /disk/boot.sh < /dev/null > /disk/boot.log 2>&1 &
serve_console
