/** What the commands on a cluster's folder need of the world. */
import type { Access, Member } from '@kv/client';
import type { Credentials } from '../certificates/index.js';
import type { Description, Restore } from '../model/description.js';
import type { Sighting } from '../model/observation.js';

/** Paths are relative to the cluster's folder, with `/` between their parts. The text of a file `*.crl` is its bytes in base64. */
export interface Files {
  read(path: string): string | undefined;
  /** Replaces the file atomically and durably. Only its owner can read it. */
  write(path: string, text: string): void;
  remove(path: string): void;
  /** Gives a large file a second name, durably. */
  link(from: string, to: string): void;
  /** The names in a subfolder, or at the top, without hidden ones. */
  list(folder?: string): readonly string[];
  /** Whether other users of the workstation can read the file. */
  isExposed(path: string): boolean;
}

export interface Connection {
  readonly endpoints: readonly string[];
  readonly tls: Credentials & { readonly ca: string };
}

/** `refused` means that a process runs there, but TLS has failed, usually for a certificate. A member that `waits` runs, but serves no clients. */
export type Probe =
  | { readonly outcome: 'serves' }
  | { readonly outcome: 'refused' | 'waits' | 'silent'; readonly reason: string };

export interface Rights {
  readonly prefixes: readonly string[];
  readonly access: Access;
  readonly roles: readonly string[];
}

/** The cluster as one member sees it. */
export interface View {
  readonly etcdId: string;
  readonly members: readonly Member[];
  readonly revision?: number | undefined;
}

/** What the cluster knows under a user's name. */
export interface Account {
  readonly exists: boolean;
  readonly isAuthOn: boolean;
  /** Describes each permission of the role with the same name. Undefined if there is no such role. */
  readonly roleGrants: readonly string[] | undefined;
}

/** The running cluster. Every change succeeds if it has been made already. */
export interface RunningCluster {
  probe(connection: Connection): Promise<Probe>;
  /** Asks one member for the observation. Never rejects. */
  sight(connection: Connection, timeoutMs: number): Promise<Sighting>;
  /** The serial number of the certificate that the member presents. Undefined if it does not respond. */
  presentedSerial(connection: Connection): Promise<string | undefined>;
  account(connection: Connection, name: string): Promise<Account>;
  /** Needs a quorum. */
  members(connection: Connection): Promise<View>;
  /** Asks each endpoint once, and leaves out those that do not respond. Needs no quorum. */
  views(connection: Connection): Promise<readonly View[]>;
  /** Resolves with undefined if the cluster does not respond. */
  users(connection: Connection): Promise<readonly string[] | undefined>;
  addLearner(connection: Connection, peerUrl: string): Promise<void>;
  remove(connection: Connection, id: bigint): Promise<void>;
  updatePeerUrl(connection: Connection, id: bigint, peerUrl: string): Promise<void>;
  /** Creates the user. It gets its access to the prefixes through a role of the same name. */
  grant(connection: Connection, name: string, rights: Rights): Promise<void>;
}

type Settings = Readonly<Record<string, string>>;

export interface RestoreTrial extends Pick<Restore, 'from' | 'history' | 'at'> {
  /** The text of an identity file. */
  readonly keys: string;
  /** The IDs of the cluster that the folder describes. */
  readonly ownIds: readonly string[];
  /** Where the restored cluster will write its backup. */
  readonly target: string;
  /** Where the cluster has written its backup so far. */
  readonly formerTarget: string | undefined;
  /** Whether the operator has named the source, which may then be that of another cluster. */
  readonly isNamed: boolean;
  readonly settings: Settings;
}

export interface SnapshotTrial extends Pick<Restore, 'history' | 'at'> {
  /** A snapshot file, or the folder of the cluster to clone. */
  readonly from: string;
  readonly keys: string | undefined;
  readonly skipsHashCheck: boolean;
  readonly target: string | undefined;
  readonly formerTarget: string | undefined;
  readonly settings: Settings;
}

/** The result of a test restore. */
export interface Tried {
  /** The flags that name exactly that state. */
  readonly restore: Restore;
  readonly revision: number;
  /** The highest revision in the backups that could be read. */
  readonly highestRevision: number;
  /** Whether the restored data have authentication on. */
  readonly hasAuth: boolean;
  readonly lines: readonly string[];
}

/** `trySnapshot` leaves the checked snapshot under this name. */
export const STAGED_SNAPSHOT = '.snapshot';

/** `recover` receives the chosen copy under this name. */
export const FETCHED_COPY = '.fetched';

export interface Ports {
  /** The folder as the operator has named it, for messages. */
  readonly dir: string;
  readonly files: Files;
  readonly cluster: RunningCluster;
  readonly nowMs: number;
  readonly newId: () => string;
  /** Whether the backup's target has a history of the cluster `etcdId`. Undefined if it cannot be read. */
  readonly hasBackedUp: (description: Description) => Promise<boolean | undefined>;
  /** Restores into a scratch folder. */
  readonly tryRestore: (trial: RestoreTrial) => Promise<Tried>;
  readonly trySnapshot: (trial: SnapshotTrial) => Promise<Tried>;
  /** Says why a member must not get `settings` in place of `before`. */
  readonly settingsProblem: (
    settings: ReadonlyMap<string, string>,
    before: ReadonlyMap<string, string>,
  ) => Promise<string | undefined>;
}
