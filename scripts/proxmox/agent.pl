# Serves host.ts on a Proxmox VE host: each line is a request in JSON, and gets one line in reply.
use strict;
use warnings;
use Digest::MD5 'md5_hex';
use IO::Socket::UNIX;

my $json = (eval { require JSON::XS; 'JSON::XS' } || do { require JSON::PP; 'JSON::PP' })->new->ascii;
$| = 1;
$ENV{LC_ALL} = 'C';
$SIG{PIPE} = sub { die "the connection was closed\n" };

sub read_all { local $/; return readline($_[0]) // ''; }

sub connect_to { return IO::Socket::UNIX->new(Peer => $_[0]) || die "$_[0]: $!\n"; }

# A daemon that the command starts would keep a pipe open, so the output goes to a file.
sub run {
    my ($command) = @_;
    open(my $log, '+>', undef) or die "no temporary file: $!\n";
    my $pid = fork() // die "fork: $!\n";
    if (!$pid) {
        open(STDIN, '<', '/dev/null');
        open(STDOUT, '>&', $log);
        open(STDERR, '>&', $log);
        exec('/bin/sh', '-c', $command) or exit(127);
    }
    waitpid($pid, 0);
    my $code = $? & 127 ? 128 + ($? & 127) : $? >> 8;
    seek($log, 0, 0);
    return { code => $code, output => read_all($log) };
}

sub read_files {
    my %texts;
    for my $path (map { glob } @_) {
        open(my $file, '<', $path) or next;
        $texts{$path} = read_all($file);
    }
    return \%texts;
}

# DRBD writes past the cache of the device below it, so this reads past it too.
sub hash_blocks {
    my ($path, $bytes, $block_bytes) = @_;
    my @options = ('bs=1M', "count=$bytes", 'iflag=direct,count_bytes', 'status=none');
    open(my $data, '-|', 'dd', "if=$path", @options) or die "dd: $!\n";
    my @lengths = (512, 512, $block_bytes - 1024);
    my $offset = 0;
    my %hashes;
    while (read($data, my $block, my $length = shift(@lengths) // $block_bytes)) {
        $block = pack("a$length", $block);
        $hashes{$offset} = md5_hex($block) if $block ne "\0" x $length;
        $offset += $length;
    }
    close($data) or die "cannot read $path\n";
    return \%hashes;
}

sub monitor {
    my ($path, @requests) = @_;
    my $socket = connect_to($path);
    my @messages;
    for my $request ({ execute => 'qmp_capabilities' }, @requests) {
        if (!ref($request)) {
            my $result = run($request);
            die $result->{output} if $result->{code};
            next;
        }
        print $socket $json->encode($request);
        do {
            push(@messages, $json->decode(readline($socket) // die "QEMU has exited\n"));
            die "$messages[-1]{error}{desc}\n" if $messages[-1]{error};
        } until exists($messages[-1]{return});
    }
    return \@messages;
}

sub count {
    my $socket = connect_to($_[0]);
    print $socket '+';
    (read($socket, my $reply, 2) // 0) == 2 or die "QEMU has exited\n";
    return unpack('v', $reply);
}

while (my $line = <STDIN>) {
    my ($verb, $seconds, @arguments) = @{ $json->decode($line) };
    local $SIG{ALRM} = sub { die "no answer to $verb within $seconds s\n" };
    alarm($seconds);
    my $reply = eval { +{ value => main->can($verb)->(@arguments) } } // { error => "$@" };
    alarm(0);
    print $json->encode($reply), "\n";
}
