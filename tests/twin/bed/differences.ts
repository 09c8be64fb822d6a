/**
 * A second host is rarely a clone: somebody else has installed it, years later. The plain server
 * and the first node are the old kind of host, and every other node is the new kind.
 *
 * @module
 */

export const OLD_ZONE = "ln -sf /usr/share/zoneinfo/America/New_York /etc/localtime";

/** The new kind keeps UTC, as its image came. systemd passes its locale to every service. */
export const NEW_LOCALE = `localedef -i de_DE -f UTF-8 de_DE.UTF-8
echo LANG=de_DE.UTF-8 > /etc/locale.conf`;

/** Gives each database the IDs of another, as a different order of installation does. */
export const NEW_IDS = String.raw`(
set -- $(for name in redis postgres mysql; do id -u $name; id -g $name; done)
for name in mysql redis postgres; do
  find /etc /var -xdev \( -user $name -fprint0 /run/$name.user \) , -group $name -fprint0 /run/$name.group
done
for name in mysql redis postgres; do
  sed -Ei "s/^$name:x:[0-9]+:[0-9]+/$name:x:$1:$2/" /etc/passwd
  sed -Ei "s/^$name:x:[0-9]+/$name:x:$2/" /etc/group
  xargs -0r chown -h $1 < /run/$name.user; xargs -0r chgrp -h $2 < /run/$name.group
  shift 2
done)`;
