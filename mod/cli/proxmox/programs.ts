/** The Proxmox VE programs whose commands pentad understands. @module */
export const PROGRAMS = ["ha-manager", "pvecm"] as const;
export type ProxmoxProgram = typeof PROGRAMS[number];
