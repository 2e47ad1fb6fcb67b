/** What a machine reports about itself. It is plain data without secrets, and travels to the workstation as JSON. */

export type Condition =
  | { readonly state: 'ready' }
  /** A `silent` member does not respond. An `unhealthy` one has completed its start, but cannot serve now. */
  | {
      readonly state: 'silent' | 'waiting' | 'unhealthy';
      readonly reason: string;
      readonly phase?: string;
      readonly hint?: string | undefined;
    };

export interface Peer {
  readonly name: string;
  /** The host and port of the peer URL that was asked. A machine that has not been upgraded yet may leave it out. */
  readonly address?: string;
  /** Why the member cannot be reached, or undefined if it responds. */
  readonly problem: string | undefined;
  /** Whether some process responds at its address, if only with an error. */
  readonly isRunning?: boolean;
  /** Why this member could no longer connect to it with the files that are about to be installed. */
  readonly problemAfter?: string | undefined;
  readonly isLearner?: boolean;
  readonly isSelf?: boolean;
  /** Whether this machine's member knows a leader although it has a problem. The probes may then have been too impatient. */
  readonly hasLeader?: boolean;
}

/** Something on the machine that keeps the member, or its backup, from working. */
export interface MachineProblem {
  readonly code:
    | 'data-mount-missing'
    | 'backup-mount-missing'
    | 'backup-failing'
    | 'foreign-data'
    | 'exited';
  /** A clause that names the fact, such as "/mnt/backup is not mounted". It has no advice. */
  readonly text: string;
}

/** A store in the data directory, or in a folder that was set aside in it. */
export interface StoreReport {
  readonly folder: string;
  readonly isSetAside: boolean;
  /** What its member has found out about it. */
  readonly mark?: 'superseded' | 'conflict' | undefined;
  readonly bytes: number;
}

/** The member that an install has put on the machine. */
export interface InstalledReport {
  readonly name: string;
  /** The `id` of the folder that owns the machine. This field and the next four come from the installed manifest. */
  readonly clusterId: string;
  readonly version: number;
  /** The last entry of the ancestry. */
  readonly lastChange?: string | undefined;
  readonly contents?: string | undefined;
  readonly dataId: string;
  readonly peerUrl: string;
  /** The programs that have installed it. */
  readonly programs?: string | undefined;
  readonly isEdited: boolean;
  readonly isRestartDue: boolean;
  /** Whether the service has a process, which may hang. */
  readonly isRunning: boolean;
  /** Whether `stop --maintenance` keeps it stopped. */
  readonly isInMaintenance: boolean;
  /** Whether it has a WAL. */
  readonly hasData: boolean;
  /** Absent in a partial report, and in one of release 0.8.0. */
  readonly stores?: readonly StoreReport[] | undefined;
  /** Absent if it is not running. */
  readonly condition?: Condition | undefined;
  readonly isLeader?: boolean | undefined;
  /** The voters, itself included, as `votersOf` finds them with the member's own certificate. A stopped member's machine asks too. */
  readonly voters: readonly Peer[];
  /** The validity of the installed certificate, in milliseconds since 1970. */
  readonly certificate?: { readonly notBeforeMs: number; readonly notAfterMs: number } | undefined;
  /** The serial numbers in the revocation list that the folder has installed. A partial report lacks them. */
  readonly revoked?: readonly string[] | undefined;
  /** Without credentials. */
  readonly backupTarget?: string | undefined;
  readonly problems: readonly MachineProblem[];
}

export interface MachineReport {
  readonly format: 1;
  /** The machine's clock when the report was complete. */
  readonly wallMs: number;
  /** The programs that have made this report. */
  readonly programs: string;
  /** Absent if no member is installed. It may belong to another cluster. */
  readonly member?: InstalledReport | undefined;
}
