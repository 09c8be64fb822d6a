/**
 * What pentad relies on in Proxmox VE beyond the storage plugin's interface. Any update can change
 * these, so `check.ts` probes them all, and an action that would be unsafe probes its own first. Pure.
 *
 * @module
 */
import { PLUGIN_FILE } from "../../base/proxmox/storages.ts";
import { STORAGE_TYPE } from "../../base/volumes/volume.ts";
import { OPERATION } from "../ipc/operations.ts";
import { expectCode, expectFunctions, expectMethod, inOrder, type Probe } from "./probes.ts";

export interface Reliance {
  /** What happens while it is broken. */
  readonly consequence: string;
  readonly probes: readonly Probe[];
}

export type RelianceName = keyof typeof RELIANCES;

const DEFINITION_FUNCTIONS = "lock_config load_config check_lock write_config";
const PLUGIN = `PVE::Storage::Plugin->lookup('${STORAGE_TYPE}')`;
/** True without the function that version 8.4 has added to `PVE::Notify`. */
const IS_BEFORE_8_4 = "!eval { require PVE::Notify; PVE::Notify->can('common_template_data') }";
const UNITS = ["pve-cluster", "pve-ha-crm", "pve-ha-lrm", "watchdog-mux", "pve-container@"];

/** The names that Proxmox VE gives the operations, after `CFS_IPC_`. */
const IPC_NUMBERS = {
  GET_FS_VERSION: OPERATION.versions,
  GET_CLUSTER_INFO: OPERATION.members,
  GET_GUEST_LIST: OPERATION.guests,
  SET_STATUS: OPERATION.setStatus,
  GET_STATUS: OPERATION.getStatus,
  GET_CONFIG: OPERATION.read,
  LOG_CLUSTER_MSG: OPERATION.log,
  GET_CLUSTER_LOG: OPERATION.readLog,
  GET_RRD_DUMP: OPERATION.statistics,
  GET_GUEST_CONFIG_PROPERTY: OPERATION.property,
  VERIFY_TOKEN: OPERATION.verifyToken,
  GET_GUEST_CONFIG_PROPERTIES: OPERATION.properties,
};

export const RELIANCES = {
  /** `ipc/` */
  ipc: {
    consequence: "its programs may fail to read the configuration",
    probes: [{
      expected: "only the known operations in PVE::Cluster::IPCConst",
      perl: `my %known = qw(${Object.entries(IPC_NUMBERS).flat().join(" ")});
        my @names = @PVE::Cluster::IPCConst::EXPORT;
        @names && !grep { PVE::Cluster::IPCConst->$_ != $known{s/^CFS_IPC_//r} } @names`,
    }],
  },
  /** `host/masks.ts`, `guests/kill_commands.ts` */
  units: {
    consequence: "a unit that pentad does not know may act on the guests",
    probes: UNITS.map((unit) => ({
      expected: `the unit ${unit}`,
      perl: `-e '/lib/systemd/system/${unit}.service'`,
    })),
  },
  /** `ha_files/` */
  haFiles: {
    consequence: "its HA buttons and commands may have no effect",
    probes: ["ha/resources.cfg", "ha/crm_commands", "ha/manager_status", "lrm_status"].map((file) =>
      expectCode("HA::Config", `the file ${file}`, new RegExp(`${file}["']`))
    ),
  },
  /** `cluster_page/change_lock.ts` */
  clusterLock: {
    consequence: "Join Cluster is no longer refused, and would damage the joining host",
    probes: [expectCode("API2::ClusterConfig", "the file pvecm.lock", /\/lock\/pvecm\.lock/)],
  },
  /** `fencing/`. Older versions than 8.4 no longer change, so they are not probed. */
  fencingNotification: {
    consequence: "its notification about a fenced host may be missing or incomplete",
    probes: [
      ...expectFunctions("Notify", "error"),
      expectCode("HA::NodeStatus", "the template fencing", /["']fencing["'],\s*\$template_data/),
      expectCode("HA::NodeStatus", "the value failed-node", /\{["']failed-node["']\}/),
    ].map(({ expected, perl }) => ({ expected, perl: `${IS_BEFORE_8_4} || do { ${perl} }` })),
  },
  /** `alerts/` */
  alerts: {
    consequence: "its web interface and its notifications may not show pentad's warnings",
    probes: [
      ...expectFunctions("Notify", "notify read_config"),
      ...expectFunctions("RPCEnvironment", "fork_worker warn"),
      expectCode("API2::HA::Status", "the mode of each node", /"\$lrm_mode mode"/),
    ].map(({ expected, perl }) => ({ expected, perl: `${IS_BEFORE_8_4} || do { ${perl} }` })),
  },
  /** `guests/pve_calls.ts` */
  guestCalls: {
    consequence: "this host may be unable to start, stop or migrate HA guests",
    probes: [
      ...expectFunctions("RPCEnvironment", "init init_request set_user"),
      ...expectFunctions("Tools", "upid_decode upid_read_status"),
      ...expectFunctions("ProcFSTools", "check_process_running"),
      ...expectFunctions("INotify", "nodename"),
      ...["Qemu", "LXC::Status"].flatMap((module) => [
        expectMethod(module, "vm_start", "vmid"),
        expectMethod(module, "vm_shutdown", "timeout forceStop"),
        expectMethod(module, "vm_stop", "skiplock"),
        expectCode(`API2::${module}`, "callers of the type ha", /\{type\}\s+(ne|eq)\s+.ha\b/),
      ]),
      expectMethod("Qemu", "migrate_vm", "target online with-local-disks force"),
      expectMethod("LXC", "migrate_vm", "target online"),
    ],
  },
  /** `guests/tasks.ts`, `guests/kill_commands.ts` */
  tasks: {
    consequence: "a task may still start or change a guest after this host has lost its lease",
    probes: [
      expectCode("RESTEnvironment", "the process title of tasks", /\$0 = "task \$upid"/),
      expectCode("INotify", "the list of tasks", /\/var\/log\/pve\/tasks\/active/),
      {
        expected: "the known format of task IDs",
        perl: "PVE::Tools::upid_decode('UPID:a:00000001:00000001:00000001:b:7:c:')->{id} == 7",
      },
      ...["qmstart", "qmrollback", "qmmove"].map((type) => expectTask("Qemu", type)),
      ...["vzstart", "vzreboot"].map((type) => expectTask("LXC", type)),
    ],
  },
  /** This and the next three: `guests/presence.ts`, `guests/kill_commands.ts` */
  machinePid: {
    consequence: "pentad may take a running machine for stopped",
    probes: [
      expectCode("QemuServer::Helpers", "/run/qemu-server", /\/run\/qemu-server["'\/]/),
      expectCode("QemuServer::Helpers", "the file VMID.pid", /\/\$\{?vmid\}?\.pid"/),
      expectCode("QemuServer", "QEMU's option -pidfile", /["']-pidfile["']/),
    ],
  },
  machineGroup: {
    consequence: "a machine that is starting may outlive this host's lease",
    probes: [expectCode("QemuServer", "the scope of a machine", /qemu\.slice\/\$vmid\.scope/)],
  },
  containerSocket: {
    consequence: "pentad may take a container that is starting for stopped",
    probes: [expectCode("LXC", "LXC's socket", /\/var\/lib\/lxc\/\$vmid\/command/)],
  },
  containerGroup: {
    consequence: "a container may not be killed in time when this host loses its lease",
    probes: [expectCode("LXC", "the control group lxc/VMID", /dir\.container = lxc\/\$vmid/)],
  },
  /** `host/linux/server/proxmox/container.ts` */
  serverCopies: {
    consequence: "protect and unprotect of a whole server may fail",
    probes: [
      ...expectFunctions("LXC", "parse_id_maps format_disk vm_start vm_stop destroy_lxc_container"),
      ...expectFunctions("LXC::Config", "parse_volume"),
      ...expectFunctions("Storage", "vdisk_list vdisk_alloc activate_volumes path"),
      ...expectFunctions("RPCEnvironment", "setup_default_cli_env"),
    ],
  },
  /** `guests/migration_calls.ts` */
  liveMigration: {
    consequence: "live migrations from this host are refused",
    probes: [
      ...expectFunctions("QemuMigrate", "cmd_quiet"),
      expectCode("AbstractMigrate", "a call of phase2", /->phase2\(/),
      expectCode("AbstractMigrate", "the field rem_ssh", /\brem_ssh\b/),
      expectCode("QemuMigrate", "the field vm_was_paused", /\{vm_was_paused\} =/),
      expectCode(
        "QemuMigrate",
        "phase2 to call start_remote_tunnel and then send the memory",
        inOrder(/^sub phase2\b/, /->start_remote_tunnel\(/, /["']migrate["']/, /query-migrate/),
      ),
      expectCode(
        "QemuMigrate",
        "phase3 to move the definition",
        inOrder(/^sub phase3/, /->move_config_to_node\(/),
      ),
    ],
  },
  /** `storage/move_guard.ts` */
  liveMove: {
    consequence: "a running machine's drives cannot move to or from pentad's storage",
    probes: [
      ...expectFunctions("QMPClient", "new cmd"),
      ...expectFunctions("QemuConfig", "write_config"),
      expectCode("QemuServer::Monitor", "a call of QMPClient::cmd", /->cmd\(\s*\$\w+,\s*\$cmd\b/),
      expectCode("QemuServer", "a mirror job", /_cmd\(\s*\$\w+,\s*["'](drive|blockdev)-mirror/),
      expectCode("QemuServer", "the command job-complete", /["'](block-)?job-complete["']/),
      expectCode(
        "API2::Qemu",
        "a move to call clone_disk and then write_config",
        inOrder(/name => 'move_vm_disk'/, /\bclone_disk\(/, /QemuConfig->write_config\(/),
      ),
    ],
  },
  /** `storage/direct_modes.ts` */
  cacheModes: {
    consequence: "machines on pentad's storage may start without direct I/O, and be slow",
    probes: [
      ...expectFunctions("QemuServer", "run_command"),
      expectCode(
        "QemuServer",
        "a start of QEMU by run_command",
        /= run_command\(\$cmd, %run_params/,
      ),
      expectCode("QemuServer", "QEMU's option -daemonize", /["']-daemonize["']/),
    ],
  },
  /** `storage/plugin.ts`: the versions of the interface that Proxmox VE accepts move on. */
  plugin: {
    consequence: "this host cannot use the volumes on pentad's storage",
    probes: [{
      expected: "it to load the storage plugin",
      perl: `!-e '${PLUGIN_FILE}' || ${PLUGIN}`,
    }],
  },
  /** `storage/restore_guard.ts` */
  restore: {
    consequence: "a restore that cannot fit on pentad's storage deletes the guest before it fails",
    probes: [
      {
        expected: "the storage plugin to precede create_vm",
        perl: `!-e '${PLUGIN_FILE}' || ${PLUGIN}->guards_restore`,
      },
      expectMethod("Qemu", "create_vm", "archive force storage"),
      expectMethod("LXC", "create_vm", "ostemplate restore force storage"),
      ...["Qemu", "LXC"].map((module) =>
        expectCode(
          `API2::${module}`,
          "a restore to lock the guest, and then to start its task",
          inOrder(/->create_and_lock_config\(\$vmid, \$force\)/, /\$rpcenv->fork_worker\(/),
        )
      ),
      ...expectFunctions("AbstractConfig", "config_file remove_lock"),
      ...expectFunctions("Storage", "extract_vzdump_config abs_filesystem_path"),
    ],
  },
  /** `storage/gate_guard.ts` */
  networkGate: {
    consequence: "a guest's new link may lack its network gate until the next check",
    probes: [
      {
        expected: "the storage plugin to precede tap_plug",
        perl: `!-e '${PLUGIN_FILE}' || ${PLUGIN}->guards_links`,
      },
      expectCode("LXC", "a call of tap_plug", /::tap_plug\(/),
      expectCode("QemuServer", "a call of tap_plug", /::tap_plug\(/),
    ],
  },
  /** `drives/definition_lock.ts` */
  definitionLock: {
    consequence: "its edits may collide with pentad's edit of a drive's cache mode",
    probes: [{
      expected: "the lock /run/lock/qemu-server/lock-VMID.conf",
      perl: "PVE::QemuConfig->config_file_lock(100) =~ m{/lock/qemu-server/lock-100.conf}",
    }],
  },
  /** `operations/protect/guests/pve_jobs.ts` */
  protect: {
    consequence: "pentad protect and unprotect may fail for a guest",
    probes: [
      expectMethod("Qemu", "move_vm_disk", "disk storage delete"),
      expectMethod("Qemu", "cloudinit_update", "vmid"),
      expectMethod("LXC", "move_volume", "volume storage delete"),
      expectMethod("LXC", "resize_vm", "disk size"),
      expectMethod("ReplicationConfig", "delete", "id"),
      ...expectFunctions("QemuConfig", DEFINITION_FUNCTIONS),
      ...expectFunctions("LXC::Config", DEFINITION_FUNCTIONS),
      ...expectFunctions("QemuServer", "check_running"),
      ...expectFunctions("LXC", "check_running"),
      ...expectFunctions("Cluster", "cfs_update"),
      ...expectFunctions("Storage", "config path vdisk_free volume_size_info"),
      ...expectFunctions("GuestHelpers", "guest_migration_lock"),
      ...expectFunctions("ReplicationState", "job_status write_job_state"),
      ...expectFunctions("Replication", "run_replication"),
    ],
  },
} as const satisfies Readonly<Record<string, Reliance>>;

function expectTask(module: string, type: string): Probe {
  const pattern = new RegExp(String.raw`fork_worker\(\s*["']${type}["'],\s*\$vmid`);
  return expectCode(`API2::${module}`, `the task ${type}`, pattern);
}
