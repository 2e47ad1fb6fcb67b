/** What a command has once its global options are read: the configuration, a printer, and clients. */
import type { ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import type { Printer } from '../print/printer.js';
import type { ClientConfig } from './config.js';

/** Text of each variable, as bytes. */
export type Environment = ReadonlyMap<string, ByteString>;

export interface ConfigureOptions {
  /** Whether to prompt for a password that was not given. With false, the password is empty. Default true. */
  readonly asksPassword?: boolean;
  /** Set to false by a command that expects some of its requests to be refused. By default, each failed attempt is logged. */
  readonly logsFailedAttempts?: boolean;
}

export interface Session extends Configuration {
  readonly client: RawClient;
}

export interface Configuration {
  readonly config: ClientConfig;
  readonly printer: Printer;
  /** Opens one more client, with `config` or another one. The run closes it. */
  readonly connect: (endpoints: readonly ByteString[], other?: ClientConfig) => Promise<RawClient>;
}
