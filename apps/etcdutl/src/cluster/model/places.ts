/** Where a machine keeps a member's files. */

/** The data directory on a server. */
export const DEFAULT_DATA_DIR = '/var/lib/etcd';
/** Where systemd really keeps that directory, because the unit has DynamicUser. */
export const PRIVATE_DATA_DIR = '/var/lib/private/etcd';

export interface Places {
  /** The folder of the installed certificates and keys. */
  readonly files: string;
  /** The file of the installed settings. */
  readonly settings: string;
  /** The data directory, unless the settings name another. */
  readonly data: string;
  /** The folder of the locks, and of the files through which commands reach a supervisor. */
  readonly control: string;
}
