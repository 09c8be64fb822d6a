/** The part of the storage plugin that tells Proxmox VE and QEMU how to open a volume. @module */

export const PATHS = String.raw`
sub filesystem_path {
    my ($class, $config, $volume, $snapshot) = @_;
    my ($type, $name, $vmid) = $class->parse_volname($volume);
    my $path = find_device($name) . ($snapshot ? '@' . $snapshot : '');
    return wantarray ? ($path, $vmid, $type) : $path;
}

sub qemu_blockdev_options {
    my ($class, $config, $id, $volume, $machine, $options) = @_;
    my $path = $class->filesystem_path($config, $volume, $options->{'snapshot-name'});
    return { driver => 'host_device', filename => $path };
}
`;
