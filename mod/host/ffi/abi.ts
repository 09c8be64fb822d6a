/**
 * The constants of the kernel's binary interface that pentad uses, for x86-64 and arm64. Most are
 * the same on both; a test compares all of them with the headers of both architectures.
 *
 * @module
 */

/** The constants that are the same on both architectures, named as in C. */
const COMMON = {
  // asm-generic/fcntl.h
  O_RDONLY: 0,
  O_WRONLY: 0o1,
  O_RDWR: 0o2,
  O_CREAT: 0o100,
  O_EXCL: 0o200,
  O_NONBLOCK: 0o4000,
  O_DSYNC: 0o10000,
  O_CLOEXEC: 0o2000000,
  O_PATH: 0o10000000,
  F_SETSIG: 10,
  F_RDLCK: 0,
  F_UNLCK: 2,
  // linux/fcntl.h, linux/falloc.h
  F_SETLEASE: 1024,
  AT_FDCWD: -100,
  AT_SYMLINK_NOFOLLOW: 0x100,
  AT_REMOVEDIR: 0x200,
  AT_SYMLINK_FOLLOW: 0x400,
  AT_NO_AUTOMOUNT: 0x800,
  AT_EMPTY_PATH: 0x1000,
  RENAME_NOREPLACE: 1,
  RENAME_EXCHANGE: 2,
  FALLOC_FL_KEEP_SIZE: 1,
  FALLOC_FL_PUNCH_HOLE: 2,
  // linux/fanotify.h
  FAN_CLOEXEC: 1,
  FAN_CLASS_CONTENT: 4,
  FAN_MARK_ADD: 1,
  FAN_MARK_REMOVE: 2,
  FAN_OPEN_PERM: 0x10000,
  // sys/stat.h
  S_IFMT: 0o170000,
  S_IFDIR: 0o040000,
  S_IFREG: 0o100000,
  S_IFLNK: 0o120000,
  STATX_BASIC_STATS: 0x7ff,
  STATX_ATTR_IMMUTABLE: 0x10,
  STATX_ATTR_APPEND: 0x20,
  UTIME_OMIT: 0x3ffffffe,
  // unistd.h
  SEEK_END: 2,
  SEEK_DATA: 3,
  SEEK_HOLE: 4,
  // asm-generic/unistd.h; system call numbers from 424 up are the same on x86-64.
  SYS_pidfd_send_signal: 424,
  SYS_pidfd_open: 434,
  SYS_pidfd_getfd: 438,
  // linux/time.h
  CLOCK_REALTIME: 0,
  CLOCK_PROCESS_CPUTIME_ID: 2,
  CLOCK_THREAD_CPUTIME_ID: 3,
  CLOCK_BOOTTIME: 7,
  // asm-generic/signal.h
  SIGINT: 2,
  SIGKILL: 9,
  SIGTERM: 15,
  SIGURG: 23,
  // sys/wait.h, spawn.h
  WNOHANG: 1,
  POSIX_SPAWN_SETSID: 0x80,
  // sys/mount.h
  MS_NOSUID: 2,
  MS_NODEV: 4,
  MS_NOATIME: 1024,
  MNT_FORCE: 1,
  MNT_DETACH: 2,
  UMOUNT_NOFOLLOW: 8,
  // linux/fs.h: _IOR('f', 1, long), _IOW('f', 2, long)
  FS_IOC_GETFLAGS: 0x80086601,
  FS_IOC_SETFLAGS: 0x40086602,
  FS_IMMUTABLE_FL: 0x10,
  // asm-generic/poll.h, sys/eventfd.h
  POLLIN: 1,
  EFD_NONBLOCK: 0o4000,
  EFD_CLOEXEC: 0o2000000,
  // sys/epoll.h
  EPOLLIN: 1,
  EPOLL_CLOEXEC: 0o2000000,
  EPOLL_CTL_ADD: 1,
  EPOLL_CTL_DEL: 2,
  // asm-generic/errno-base.h, asm-generic/errno.h
  EAGAIN: 11,
  EEXIST: 17,
  ENOTDIR: 20,
  EFBIG: 27,
  ELOOP: 40,
  ECHRNG: 44,
  ENODATA: 61,
  EMSGSIZE: 90,
  EADDRINUSE: 98,
  ENOBUFS: 105,
  ECONNREFUSED: 111,
  EALREADY: 114,
  // bits/socket.h, asm-generic/socket.h, netpacket/packet.h
  AF_UNIX: 1,
  AF_INET: 2,
  AF_INET6: 10,
  AF_NETLINK: 16,
  AF_PACKET: 17,
  SOCK_STREAM: 1,
  SOCK_DGRAM: 2,
  SOCK_RAW: 3,
  SOCK_NONBLOCK: 0o4000,
  SOCK_CLOEXEC: 0o2000000,
  MSG_DONTWAIT: 0x40,
  MSG_ERRQUEUE: 0x2000,
  MSG_NOSIGNAL: 0x4000,
  SOL_SOCKET: 1,
  SCM_RIGHTS: 1,
  SCM_CREDENTIALS: 2,
  SO_TYPE: 3,
  SO_SNDBUF: 7,
  SO_LINGER: 13,
  SO_PASSCRED: 16,
  SO_PEERCRED: 17,
  SO_BINDTODEVICE: 25,
  SO_ATTACH_FILTER: 26,
  SO_ACCEPTCONN: 30,
  SO_SNDBUFFORCE: 32,
  SOL_PACKET: 263,
  PACKET_ADD_MEMBERSHIP: 1,
  // asm/sockios.h
  SIOCGSTAMP_OLD: 0x8906,
  // netinet/in.h, bits/in.h, netinet/tcp.h
  IPPROTO_ICMP: 1,
  IPPROTO_TCP: 6,
  IPPROTO_IPV6: 41,
  IPPROTO_ICMPV6: 58,
  IPPROTO_IP: 0,
  IP_MTU_DISCOVER: 10,
  IP_PMTUDISC_PROBE: 3,
  IP_MTU: 14,
  IP_RECVERR: 11,
  IP_PKTINFO: 8,
  IP_RECVORIGDSTADDR: 20,
  IPV6_RECVPKTINFO: 49,
  IPV6_RECVORIGDSTADDR: 74,
  IPV6_MTU_DISCOVER: 23,
  IPV6_PMTUDISC_PROBE: 3,
  IPV6_MTU: 24,
  IPV6_RECVERR: 25,
  TCP_MAXSEG: 2,
  TCP_DEFER_ACCEPT: 9,
  // asm-generic/mman-common.h
  MADV_DONTNEED: 4,
  // linux/auxvec.h
  AT_PHDR: 3,
  // linux/prctl.h, linux/timex.h
  PR_SET_DUMPABLE: 4,
  STA_UNSYNC: 0x0040,
  TIME_ERROR: 5,
  // scsi/sg.h
  SG_IO: 0x2285,
  SG_DXFER_NONE: -1,
  SG_DXFER_TO_DEV: -2,
  SG_DXFER_FROM_DEV: -3,
  // linux/nvme_ioctl.h: _IO('N', 0x40), _IOWR('N', 0x41 and 0x43, struct nvme_passthru_cmd)
  NVME_IOCTL_ID: 0x4e40,
  NVME_IOCTL_ADMIN_CMD: 0xc0484e41,
  NVME_IOCTL_IO_CMD: 0xc0484e43,
  // linux/ipmi.h: _IOWR('i', 11, struct ipmi_recv), _IOR('i', 13, struct ipmi_req)
  IPMI_SYSTEM_INTERFACE_ADDR_TYPE: 0x0c,
  IPMI_BMC_CHANNEL: 0xf,
  IPMICTL_RECEIVE_MSG_TRUNC: 0xc030690b,
  IPMICTL_SEND_COMMAND: 0x8028690d,
  // linux/watchdog.h: _IOR('W', 0, struct watchdog_info), _IOR('W', 4, int), _IOR('W', 5, int),
  // _IOWR('W', 6, int), _IOR('W', 7, int)
  WDIOC_GETSUPPORT: 0x80285700,
  WDIOC_SETOPTIONS: 0x80045704,
  WDIOS_DISABLECARD: 1,
  WDIOC_KEEPALIVE: 0x80045705,
  WDIOC_SETTIMEOUT: 0xc0045706,
  WDIOC_GETTIMEOUT: 0x80045707,
  WDIOF_MAGICCLOSE: 0x100,
  WDIOF_ALARMONLY: 0x400,
} as const;

/** All constants, keyed by the runtime's name for the architecture. */
export const ABI = {
  // arch/x86 uses asm-generic/fcntl.h unchanged.
  x86_64: {
    ...COMMON,
    O_DIRECT: 0o40000,
    O_DIRECTORY: 0o200000,
    O_NOFOLLOW: 0o400000,
    SYS_bpf: 321,
    SYS_mknodat: 259,
    SYS_clock_gettime: 228,
    SYS_fanotify_init: 300,
    SYS_fanotify_mark: 301,
  },
  // arch/arm64/include/uapi/asm/fcntl.h
  aarch64: {
    ...COMMON,
    O_DIRECT: 0o200000,
    O_DIRECTORY: 0o40000,
    O_NOFOLLOW: 0o100000,
    SYS_bpf: 280,
    SYS_mknodat: 33,
    SYS_clock_gettime: 113,
    SYS_fanotify_init: 262,
    SYS_fanotify_mark: 263,
  },
} as const;

/** The constants of the architecture on which this process runs. */
export const HERE = ABI[Deno.build.arch];
