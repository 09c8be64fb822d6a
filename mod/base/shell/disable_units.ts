/** Takes units out of the boot sequence. Pure. @module */

/**
 * `disable` would also remove the link by which systemd knows a unit whose file is elsewhere. Such a
 * unit only loses the links that start it, and its aliases, with which it would count as enabled.
 * `sync` makes that durable: after a power cut, the unit must not start next to pentad's.
 */
export const DISABLE_UNITS = `[ $# -gt 0 ] || exit 0
cd /etc/systemd/system
for unit; do
  if [ -L "$unit" ] || [ -L "\${unit%@*}@.\${unit##*.}" ]; then
    for link in * *.wants/* *.requires/* *.upholds/*; do
      [ -L "$link" ] && [ "$link" != "$unit" ] || continue
      if [ "\${link#*/}" = "$unit" ] || [ "$link" -ef "$unit" ]; then rm -- "$link"; fi
    done
  else systemctl --quiet --no-reload disable -- "$unit"; fi
done
systemctl daemon-reload
sync -f /etc/systemd`;
