/** The part of the storage plugin that tells Proxmox VE and QEMU how to open a volume. @module */

export const PATHS = String.raw`
# The volumes that this process has created.
my %is_new;

sub filesystem_path {
    my ($class, $config, $volume, $snapshot) = @_;
    my ($type, $name, $vmid) = $class->parse_volname($volume);
    my $path = find_device($name) . ($snapshot ? '@' . $snapshot : '');
    # The move of a running drive copies its holes as zeros, and passes QEMU no option but this path.
    # The driver zeroinit drops zeros where nothing has been written yet.
    if ($is_new{$name} && grep { ((caller($_))[3] // '') =~ /::qemu_drive_mirror$/ } 1 .. 3) {
        $path = 'json:' . $json->encode({ driver => 'zeroinit', 'detect-zeroes' => 'on', 'x-next' => $path });
    }
    return wantarray ? ($path, $vmid, $type) : $path;
}

sub qemu_blockdev_options {
    my ($class, $config, $id, $volume, $machine, $options) = @_;
    my $path = $class->filesystem_path($config, $volume, $options->{'snapshot-name'});
    return { driver => 'host_device', filename => $path };
}
`;
