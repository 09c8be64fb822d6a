package PVE::Cluster;
use strict;
use warnings;
use PVE::StandIn::Tree;

# Like the real function, this fails if nothing answers the IPC.
sub cfs_update { PVE::StandIn::Tree::get('notifications.cfg') }

1;
