/** The part of the storage plugin for `pvesm export`, `pvesm import` and remote migration. @module */

export const STREAMS = String.raw`
sub volume_import_formats {
    my ($class, $config, $id, $volume, $snapshot, $base, $with_snapshots) = @_;
    return defined($base) || $with_snapshots ? () : ('raw+size');
}

sub volume_export_formats {
    my ($class, $config, $id, $volume, $snapshot, @more) = @_;
    return defined($snapshot) ? () : $class->volume_import_formats($config, $id, $volume, undef, @more);
}

sub check_format {
    my ($format, @possible) = @_;
    return if grep { $_ eq $format } @possible;
    die "this storage has only the stream format raw+size, without snapshots\n";
}

sub volume_export {
    my ($class, $config, $id, $stream, $volume, $format, @snapshots) = @_;
    check_format($format, $class->volume_export_formats($config, $id, $volume, @snapshots));
    my $bytes = $class->volume_size_info($config, $id, $volume);
    $class->activate_volume($id, $config, $volume);
    PVE::Storage::Plugin::write_common_header($stream, $bytes);
    PVE::Tools::run_command(['cat', find_device($volume)], output => '>&' . fileno($stream));
    return;
}

sub volume_import {
    my ($class, $config, $id, $stream, $wanted, $format, $snapshot, $base, $with_snapshots, $may_rename) = @_;
    check_format($format, $class->volume_import_formats($config, $id, $wanted, $snapshot, $base, $with_snapshots));
    my ($vmid, $is_base) = ($class->parse_volname($wanted))[2, 5];
    my $is_taken = grep { $_->{name} eq $wanted } volumes();
    die "the volume '$id:$wanted' already exists\n" if $is_taken && !$may_rename;

    my ($bytes) = PVE::Storage::Plugin::read_common_header($stream);
    my $name = $is_taken ? undef : $wanted =~ s/^base-/vm-/r;
    my $volume = $class->cluster_lock_storage($id, 1, undef, sub {
        return $class->alloc_image($id, $config, $vmid, 'raw', $name, $bytes / 1024);
    });
    my $is_complete = eval {
        $class->activate_volume($id, $config, $volume);
        my @copy = ('dd', 'of=' . find_device($volume), 'bs=64k', 'iflag=fullblock', 'conv=sparse,nocreat,fsync');
        PVE::Tools::run_command(\@copy, input => '<&' . fileno($stream));
        $volume = $class->create_base($id, $config, $volume) if $is_base;
        1;
    };
    return "$id:$volume" if $is_complete;

    my $error = $@;
    eval { $class->free_image($id, $config, $volume); 1 } or warn $@;
    die $error;
}
`;
