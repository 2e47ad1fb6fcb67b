/** The places at which a defect can be planted without changing the product. Each hook wraps a port or a whole command. */
import type { BackupParts, BackupTarget } from '@kv/backup';
import type { MemberConfig, PeerTransport } from '@kv/member';
import type { RowAddress } from '@kv/mvcc';

/** How a run of kvutl or a takeover ended. */
export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export type RunKvutl = (args: readonly string[]) => Promise<CommandResult>;
export type TakeOver = (config: MemberConfig) => Promise<CommandResult>;

/** Sets a row of a closed store to `value`, which includes the row's checksum, or drops the row if `value` is undefined. */
export type DamageRow = (
  store: string,
  row: RowAddress,
  value: Uint8Array | undefined,
) => Promise<void>;

export interface Defect {
  readonly name: string;
  readonly peers?: (real: PeerTransport) => PeerTransport;
  readonly target?: (real: BackupTarget) => BackupTarget;
  readonly backup?: (real: BackupParts) => BackupParts;
  readonly kvutl?: (real: RunKvutl) => RunKvutl;
  readonly damageRow?: (real: DamageRow) => DamageRow;
  readonly takeOver?: (real: TakeOver) => TakeOver;
}
