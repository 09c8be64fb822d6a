/** Files for real cron and for pentad alike, whose jobs write down all that a run can see. @module */

export const CRON_SOURCES = [
  "/etc/cron.d/erp",
  "/etc/cron.hourly/10-dump",
  "/etc/cron.hourly/20-upload",
];

/**
 * Each job runs every minute. The library notes who loads it. `observe` leaves out the two things that
 * pentad adds on purpose: `USER`, and further directories at the end of the default `PATH`.
 */
export const INSTALL_CRON_FILES = String
  .raw`useradd -m -u 2000 -G mail,backup -s /usr/sbin/nologin erp
install -d -m 777 /var/tmp/seen
printf 'erp hard nproc 300\nerp soft nofile 777\nerp - priority 3\nroot soft nofile 888\n' \
  > /etc/security/limits.d/erp.conf
printf 'REGION=north\nTIER=host\n' >> /etc/environment
echo 'int getuid(), creat(char *, int); __attribute__((constructor)) void note() {
  creat(getuid() ? "/var/tmp/seen/loaded-by-user" : "/var/tmp/seen/loaded-by-root", 420); }' |
  tcc -shared -nostdlib -o /home/erp/note.so -
install /dev/stdin /usr/local/bin/observe <<'END'
#!/bin/bash
{
  printf '[%s]' "$@"; id; pwd; umask; nice; cat /proc/self/limits /proc/self/loginuid; echo
  grep -E '^(SigIgn|SigBlk|Cap|NoNewPrivs)' /proc/self/status
  env -u USER | sed 's|^PATH=/usr/bin:/bin:.*|PATH=/usr/bin:/bin|' | sort; od -c
} > "/var/tmp/seen/.$1"
mv "/var/tmp/seen/.$1" "/var/tmp/seen/$1"
END
cat > /etc/cron.d/erp <<'END'
MAILTO=""
* * * * * root /usr/local/bin/observe root
* * * * * nobody /usr/local/bin/observe homeless
* * * * * erp test -d /run/systemd/system || exit 0; /usr/local/bin/observe bare
* * * * * erp test ! -d /run/systemd/system && /usr/local/bin/observe never
SHELL=/bin/bash
PATH=/usr/local/bin:/usr/bin
TIER = " it's $HOME "
LD_PRELOAD=/home/erp/note.so
* * * * * erp observe input 'a\\b' 5\%%one%two
HOME=/var/tmp
* * * * * erp observe home
END
sed -i '/cron.hourly/s/^[0-9]*/*/' /etc/crontab
install /dev/stdin /etc/cron.hourly/10-dump <<'END'
#!/bin/sh
[ -n "$LOCKED" ] || LOCKED=1 exec flock -n "$0" "$0"
observe dump "$0"; sleep 3; echo dump >> /var/tmp/seen/.order
END
install /dev/stdin /etc/cron.hourly/20-upload <<'END'
#!/bin/sh
observe upload; echo upload >> /var/tmp/seen/.order
END`;

/** Fails until every job has run, and then prints what they saw. */
export const READ_OBSERVATIONS = `cd /var/tmp/seen; ls root homeless bare input home dump upload
grep -q dump .order; grep -q upload .order; head -n 2 .order; ls; grep '' *`;
