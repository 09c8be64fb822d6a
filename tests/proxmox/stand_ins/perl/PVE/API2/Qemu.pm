package PVE::API2::Qemu;
use strict;
use warnings;
use parent 'PVE::StandIn::Api', 'PVE::StandIn::Volumes';

sub kind { return 'vm' }

1;
