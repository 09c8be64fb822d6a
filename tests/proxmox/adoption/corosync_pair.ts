/** The `corosync.conf` of two hosts with two links and a QDevice. */
export const PAIR = `nodelist {
  node {
    name: a
    nodeid: 1
    quorum_votes: 1
    ring0_addr: 10.0.0.1
    ring1_addr: 10.1.0.1
  }
  # node {
  #   name: old
  # }
  node {
    name: b
    nodeid: 4
    quorum_votes: 1
    ring0_addr: b.example.org
    ring1_addr: 10.1.0.2
  }
}

quorum {
  device {
    model: net
    net {
      host: 10.0.0.9
    }
    votes: 1
  }
  provider: corosync_votequorum
}

totem {
  cluster_name: prod
  config_version: 7
  interface {
    linknumber: 0
  }
  interface {
    linknumber: 1
  }
  token: 5000
}
`;
