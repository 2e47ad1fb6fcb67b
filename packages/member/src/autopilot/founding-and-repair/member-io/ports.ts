/** What a member needs to repair itself, beside its usual ports. */
import type { MemberPorts } from '../../../member-ports.js';
import type { Joining } from '../../../ports/bootstrap-network.js';
import type { Lost } from '../../../ports/errors.js';
import type { ClusterId } from '../../../ports/ids.js';
import type { StartProgress } from '../../../ports/start-progress.js';
import type { FailedJoin } from '../member-machine/types.js';

export interface RepairHost {
  /** Returns a text that nobody can guess, and never the same one twice. */
  newSecret(): string;
  /** From now on, responds with `text` to a GET request for `path` on the peer port. */
  serve(path: string, text: string): void;
  /** The peer URLs of the members that have tried to connect to this process. */
  callers(): readonly string[];
  /**
   * Moves the store out of the way, and with `log` the WAL and the snapshot files too. It keeps the received snapshot of a lost store in place.
   * Repeating it after a crash completes it. Resolves with the folder that holds the files, once the move is durable.
   */
  setAside(lost: Lost): Promise<string>;
  /** Logs in as the configured user, and resolves with the token. It is absent if no user is configured. */
  readonly logIn?: (clientUrls: readonly string[]) => Promise<string>;
  /** The folder in which a takeover has kept etcd's files, if the data directory has one. It shows that a cluster has run here. */
  readonly keptOriginal?: string | undefined;
  /** Resolves with the address of the configured backup if it has files of this cluster, or with `isAny` of any cluster. */
  readonly findBackup?: (clusterId: ClusterId, isAny?: boolean) => Promise<string | undefined>;
  /**
   * Builds the state with which a strict founding begins, with `writeInitialState`. It resolves with a digest of that state, without a slash,
   * once it is durable. It is absent if the cluster begins empty.
   */
  readonly prepareInitialState?: () => Promise<string>;
  /** Receives what the member is doing or waiting for, whenever that may have changed. */
  readonly report?: (progress: StartProgress) => void;
  /** Called repeatedly while a majority of the founders waits for the rest. Members of etcd would be ready by then. */
  readonly reportMajority?: (() => void) | undefined;
}

/** The procedure with which a member adds itself to a running cluster (`--join`). */
export interface JoinProcedure {
  /** The client URLs that the operator has given. */
  readonly addresses: readonly string[];
  /** Resolves with the new identity, or with the error that waiting cannot cure and what the procedure has learned until then. */
  run(): Promise<Joining | (FailedJoin & { readonly error: Error })>;
}

export type SelfRepairPorts = MemberPorts & { readonly host: RepairHost };
