/** What the commands on a cluster's folder need of the world. */
import type { Access, Member } from '@kv/client';
import type { Credentials } from '../certificates/index.js';
import type { Description, Restore } from './description.js';

/** Paths are relative to the cluster's folder, with `/` between their parts. */
export interface Files {
  read(path: string): string | undefined;
  /** Replaces the file atomically and durably. Only its owner can read it. */
  write(path: string, text: string): void;
  remove(path: string): void;
  /** The names at the top of the folder, without hidden ones. */
  list(): readonly string[];
}

export interface Connection {
  readonly endpoints: readonly string[];
  readonly tls: Credentials & { readonly ca: string };
}

/** `refused` means that one side has rejected the other's certificate. A member that `waits` runs, but serves no clients. */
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
}

/** The running cluster. Every change succeeds if it has been made already. */
export interface RunningCluster {
  probe(connection: Connection): Promise<Probe>;
  /** Needs a quorum. */
  members(connection: Connection): Promise<View>;
  /** Asks each endpoint once, and leaves out those that do not respond. Needs no quorum. */
  views(connection: Connection): Promise<readonly View[]>;
  /** Resolves with undefined if the cluster does not respond. */
  users(connection: Connection): Promise<readonly string[] | undefined>;
  addLearner(connection: Connection, peerUrl: string): Promise<void>;
  remove(connection: Connection, id: bigint): Promise<void>;
  /** Creates the user. It gets its access to the prefixes through a role of the same name. */
  grant(connection: Connection, name: string, rights: Rights): Promise<void>;
}

export interface RestoreTrial extends Restore {
  /** The text of an identity file. */
  readonly keys: string;
  /** Where the restored cluster will write its backup. */
  readonly target: string;
  /** Where the cluster has written its backup so far. */
  readonly formerTarget: string | undefined;
  readonly settings: Readonly<Record<string, string>>;
}

export interface Ports {
  /** The folder as the operator has named it, for messages. */
  readonly dir: string;
  readonly files: Files;
  readonly cluster: RunningCluster;
  readonly nowMs: number;
  readonly newId: () => string;
  /** Whether the backup's target has a history of the cluster `etcdId`. Undefined if it cannot be read. */
  readonly hasBackedUp: (description: Description) => Promise<boolean | undefined>;
  /** Restores into a scratch folder. Resolves with the flags that name exactly that state, and with lines for the operator. */
  readonly tryRestore: (
    trial: RestoreTrial,
  ) => Promise<{ restore: Restore; lines: readonly string[] }>;
}
