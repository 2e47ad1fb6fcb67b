/** What a start gets from its caller. A start changes nothing that belongs to the whole process, so the caller passes in what does. */
import type { Logger } from '@kv/base';
import type { MemberConfig, MemoryGauge } from '@kv/member';
import type { DaemonConfig } from '../../config/daemon-config.js';

export interface StartOptions {
  readonly member: MemberConfig;
  readonly daemon: DaemonConfig;
  readonly logger: Logger;
  /** The commit from which the program was built, for the log. */
  readonly commit?: string | undefined;
  /** The implementation of gRPC: our own (`http2`), or grpc-js, which exists for comparison. */
  readonly transport: 'http2' | 'grpc-js';
  /** Whether the daemon runs synthetic requests before it serves clients, so that V8 has compiled the code. */
  readonly warmsUp: boolean;
  /** How many bytes the member may hold on behalf of its clients. */
  readonly budgetBytes: number;
  readonly memory: MemoryGauge;
  /** See `MemberPorts.collectYoungGarbage`. */
  readonly collectYoungGarbage?: () => void;
  /** See `MemberPorts.collectGarbage`. */
  readonly collectGarbage?: () => void;
  /** Whether the member must be, and stay, the only one of its cluster. See `standalone.ts`. */
  readonly isStandalone?: boolean;
  /** If set, the member starts only on data that it has created under this label. See `data-label.ts`. */
  readonly dataLabel?: string | undefined;
  /** The records of the recoveries that have produced this member's cluster. See `supersession-guard.ts`. */
  readonly supersedes?: string | undefined;
  /** See `MovedPeers`. */
  readonly movedPeers?: string | undefined;
  /** The error with which the previous daemon of this process has failed, if it `isRepairable`. The start then repairs the member first. */
  readonly failure?: Error | undefined;
  /**
   * Resolves when the previous daemon of this process has closed its files. The start opens its sockets first, so that probes are answered
   * meanwhile. The start fails if the promise rejects.
   */
  readonly previousClosed?: Promise<void> | undefined;
  /** Returns the folder with the built files of the web console. Without it, the daemon serves no console. */
  readonly findConsole?: () => string;
  /** Returns the files of the web console by their relative paths. It takes precedence over `findConsole`. */
  readonly readConsole?: () => ReadonlyMap<string, Uint8Array>;
  /** Returns whether the program's files were deleted or replaced since the process started. The member then asks for a restart. */
  readonly hasInstallationChanged?: () => boolean;
  /** Called repeatedly while a majority of the founders waits for the rest, unless the founding has yet to read the files of an initial state. */
  readonly whenMajorityWaits?: () => void;
  /** Called after the sockets have been opened, and before the first file of the data directory is written. */
  readonly beforeWriting?: () => void;
}
