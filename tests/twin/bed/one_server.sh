#!/bin/sh
# Says what each command of pentad in the manual's recipes means on one server.
case "$*" in
  "protect "* | "database compare "* | "service unmanage "* | "service manage "*) ;;
  "service paths nginx") printf '%s\n' /etc/nginx /var/www ;;
  "ha restart ocf:postgresql") systemctl restart postgresql@17-main ;;
  "job run "*)
    if [ -e "/etc/cron.d/$3" ]; then
      # The real cron sees only this file, with every line due, and runs them at once.
      work=$(mktemp -dp /run); mkdir "$work/jobs"; : > "$work/pid"
      sed -E 's/^([0-9*][^ ]* +){5}/* * * * * /' "/etc/cron.d/$3" > "$work/jobs/$3"
      systemd-run -q --wait --collect -p ExitType=cgroup \
        -p "BindPaths=$work/jobs:/etc/cron.d $work/pid:/run/crond.pid /dev/null:/etc/crontab" cron -f -N
    elif systemctl -q is-active "$3.timer"; then
      systemctl reset-failed "$3.service"; systemctl start "$3.service"
    fi ;;
  *) echo "pentad $* has no meaning on one server" >&2; exit 2 ;;
esac
