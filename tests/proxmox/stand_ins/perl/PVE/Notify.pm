# Records each notification in the shared directory. Like the real module, it reports a target that
# fails only on standard error.
package PVE::Notify;
use strict;
use warnings;
use JSON::PP;
use PVE::INotify;

my $GATE = '/run/pve-stand-in/notify';
my $BROKEN = '/run/pve-stand-in/broken-target';

sub common_template_data { return { hostname => PVE::INotify::nodename() } }

sub error {
    my ($template, $data, $fields) = @_;
    die "invalid type: map, expected a string\n" if grep { ref } $template, values %$fields;
    truncate("$GATE.reached", 0);
    select(undef, undef, undef, 0.1) while -e $GATE;

    open(my $log, '>>', '/etc/pve-stand-in/shared/notifications') or die "$!\n";
    syswrite($log, encode_json({ template => $template, data => $data, fields => $fields }) . "\n");
    warn "INFO: notified via target `mail-to-root`\n";
    warn "ERROR: could not notify via target `ops`: Connection refused\n" if -e $BROKEN;
}

1;
