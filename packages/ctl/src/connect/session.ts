/** What a command has once its global options are read: the configuration, a printer, and clients. */
import type { ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import type { Io } from '../io.js';
import type { Printer } from '../print/printer.js';
import type { ClientConfig } from './config.js';

/** Text of each variable, as bytes. */
export type Environment = ReadonlyMap<string, ByteString>;

export interface ConfigureOptions {
  /** Whether to prompt for a password that was not given. With false, the password is empty. Default true. */
  readonly asksPassword?: boolean;
  /** Set to false by a command that expects some of its requests to be refused. By default, each failed attempt is logged. */
  readonly logsFailedAttempts?: boolean;
  /** Set by a command that addresses a single member. If a cluster's folder gives the endpoints, one of them is chosen. */
  readonly needsOneMember?: boolean;
  /** Replaces the command's streams for prompts and messages. */
  readonly io?: Io;
}

/** What `--cluster-dir` has contributed to a run. */
export interface AppliedFolder {
  /** As the user has written it. */
  readonly path: ByteString;
  /** The flags whose values come from the folder. */
  readonly flagNames: readonly string[];
  /** The variables that still apply. */
  readonly environment: Environment;
}

export interface Session extends Configuration {
  readonly client: RawClient;
}

export interface Configuration {
  readonly config: ClientConfig;
  readonly printer: Printer;
  readonly folder?: AppliedFolder | undefined;
  /** Opens one more client, with `config` or another one. The run closes it. */
  readonly connect: (endpoints: readonly ByteString[], other?: ClientConfig) => Promise<RawClient>;
}
