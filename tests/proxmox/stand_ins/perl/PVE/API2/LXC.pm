package PVE::API2::LXC;
use strict;
use warnings;
use parent 'PVE::StandIn::Api', 'PVE::StandIn::Volumes';

sub kind { return 'ct' }

1;
