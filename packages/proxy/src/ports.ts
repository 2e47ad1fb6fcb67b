/** What a proxy needs of its process, and what it gives back. */
import type { Logger } from '@kv/base';
import type { FlagSet } from '@kv/cli';

/** What the proxies need of the process. */
export interface ProxyPorts {
  stdout(text: string): unknown;
  stderr(text: string): unknown;
  logger(level: 'info' | 'debug'): Logger;
  /** The whole command line, for the log. */
  readonly args: readonly string[];
  /** The memory that the gRPC proxy may hold for all its clients. Default: 256 MiB. */
  readonly budgetBytes?: number;
}

/** A proxy that is running. */
export interface RunningProxy {
  /** Stops the proxy, and resolves when it no longer serves anything. It is safe to call this again. */
  close(): Promise<void>;
}

export type StartProxy = (flags: FlagSet, ports: ProxyPorts) => Promise<RunningProxy>;
