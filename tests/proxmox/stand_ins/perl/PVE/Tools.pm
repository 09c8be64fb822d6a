package PVE::Tools;
use strict;
use warnings;

# Returns a task's process, and the path of its log.
sub upid_decode {
    my ($upid) = @_;
    my ($pid, $start) = $upid =~ /^UPID:[^:]+:(\w{8}):(\w{8,9}):/
        or die "unable to parse worker upid '$upid'\n";
    return ({ pid => hex($pid), pstart => hex($start) }, "/var/log/pve/tasks/$upid");
}

sub upid_read_status {
    open(my $log, '<', (upid_decode($_[0]))[1]) or return "unable to open file - $!";
    my $last = (<$log>)[-1] // '';
    return $last =~ /^TASK (?:ERROR: )?(.+)$/ ? $1 : 'unexpected status';
}

sub file_read_firstline {
    open(my $file, '<', $_[0]) or return;
    chomp(my $line = <$file>);
    return $line;
}

sub run_command {
    my ($command, %options) = @_;
    open(my $output, '-|', @$command) or die "cannot run $command->[0]: $!\n";
    $options{outfunc}->(s/\n//r) while <$output>;
    close($output) or $options{noerr} or die "command '@$command' failed\n";
}

1;
