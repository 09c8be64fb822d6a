/** A small server with MariaDB, PostgreSQL and Postfix, and what its root does to it. @module */
import { provideImage } from "../../../../scripts/lab/debian/image.ts";
import { installSource, type Source } from "../servers/source.ts";

export const ROOTFS = "/var/lib/pentad-services/office/rootfs";
export const DISK_SIZE = "400M";
const BALLAST = "/srv/archive";

/** MariaDB would reserve 8 TiB of addresses for its buffers, which a lab host's processes lack. */
const MARIADB = `cat > /etc/mysql/mariadb.conf.d/99-small.cnf <<END
[mysqld]
bind-address = 0.0.0.0
skip-name-resolve
skip-ssl
innodb_buffer_pool_size = 16M
loose_innodb_buffer_pool_size_max = 16M
innodb_log_file_size = 4M
innodb_undo_tablespaces = 0
innodb_autoextend_increment = 2
innodb_temp_data_file_path = ibtmp1:3M:autoextend
innodb_use_native_aio = 0
END
mariadb-install-db --user=mysql --skip-test-db --skip-name-resolve > /dev/null
mariadbd --user=mysql --bootstrap <<END
flush privileges;
create database shop;
create table shop.ledger (n bigint primary key);
create user clerk;
grant all on shop.* to clerk;
END
mkdir /etc/systemd/system/mariadb.service.d
printf '[Service]\\nExecStartPost=\\n' > /etc/systemd/system/mariadb.service.d/small.conf`;

const POSTGRESQL = `pg_createcluster --locale C 17 main -- --wal-segsize=1
cd /etc/postgresql/17/main; echo 'host all all all trust' >> pg_hba.conf
printf '%s\\n' "listen_addresses = '*'" 'jit = off' 'ssl = off' 'shared_buffers = 8MB' \\
  'min_wal_size = 2MB' 'max_wal_size = 4MB' > conf.d/small.conf
echo 'create table ledger (n bigint)' |
  runuser -u postgres -- /usr/lib/postgresql/17/bin/postgres --single -D $PWD postgres`;

const POSTFIX = `useradd ann
postconf myhostname=office.example mydestination=office.example inet_interfaces=all \\
  alias_maps= message_size_limit=100000 \\
  inet_protocols=ipv4 mailbox_delivery_lock=fcntl smtpd_peername_lookup=no smtpd_tls_security_level=none
postconf -F '*/*/chroot = n'`;

/** A lab host copies slowly, so the server loses its journal, and the large programs that it never runs. */
const TRIM = `rm -r /var/log/journal
cd /usr; rm -rf lib/*/libLLVM* lib/*/libz3* lib/libgalera* lib/*/perl/*/CORE share/i18n \\
  lib/*/perl/*/auto/Encode share/perl/*/[Uu]nico* \\
  lib/postgresql/17/lib/bitcode share/mariadb/*.sql /srv/packages /var/cache/apt/*.bin
find bin -size +3M ! -name 'perl*' -delete`;

/** Leaves 16 MiB free, which MariaDB needs to recover. */
export const FILL = `mkdir -p ${BALLAST}; cd ${BALLAST}
head -c $(($(df --output=avail . | tail -1) - 16384))K /dev/urandom | split -b 4M; sync -f .`;

/**
 * Kills the services, and combines every file with a random key. A file that a process has mapped is
 * replaced instead, which takes room from the ballast. It prints the number of files.
 */
export const RANSOMWARE = String.raw`
system("systemctl kill --signal=KILL mariadb postgresql\@17-main postfix");
system("systemctl stop mariadb postgresql\@17-main postfix");
open(my $random, "<", "/dev/urandom"); read($random, my $key, 1 << 20);
my (%mapped, %seen);
for my $maps (glob "/proc/*/maps") {
  open(my $list, "<", $maps) or next;
  m{ (\d+) +/usr/} and $mapped{$1} = 1 while <$list>;
}
my @files = map { [split / /, $_, 2] } split /\0/, qx(find / -xdev -type f -printf '%i %p\\0');
my @ballast = glob "${BALLAST}/*";
my $count = 0;
for (sort { $mapped{$$a[0]} <=> $mapped{$$b[0]} } @files) {
  my ($inode, $path) = @$_;
  open(my $from, "<", $path) or next;
  if ($mapped{$inode}) { unlink $path }
  elsif ($seen{$inode}++) { next }
  my $to;
  open($to, "+<", $path) or (unlink($path), open($to, ">", $path))[1] or die "$path: $!";
  while (my $length = sysread($from, my $block, 1 << 20)) {
    my $rest = $block ^ substr($key, 0, $length);
    while (length $rest) {
      my $written = syswrite($to, $rest) or unlink(pop @ballast) or die "$path: $!";
      substr($rest, 0, $written // 0) = "";
    }
  }
  $count++;
}
print "$count\n";`;

export async function installOffice(office: Source): Promise<void> {
  const image = await provideImage("office", ["rsync", "mariadb-server", "postgresql", "postfix"]);
  await installSource(office, image, [MARIADB, POSTGRESQL, POSTFIX, TRIM].join("\n"));
}
