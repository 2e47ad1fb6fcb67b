/** Divides the process's file descriptors between the member and its clients. */
import { engineDescriptors, type EngineName } from '@kv/engine';
import type { DaemonConfig } from '../config/daemon-config.js';
import { StartError } from './start-error.js';

/** For the WAL, the store and peer connections. etcd reserves the same number. */
const BASIC_RESERVE = 150;
/** The event loop of an I/O thread, and its listening socket. */
const PER_IO_THREAD = 8;
/** The connection limit if the system does not report a limit on file descriptors. */
const CONNECTIONS_MAX_UNKNOWN = 100_000;

export interface DescriptorShares {
  /** The descriptors that are not available to clients. */
  readonly reserved: number;
  readonly clientsMax: number;
}

/** Throws a `StartError` if `limit` leaves nothing for clients. */
export function shareDescriptors(
  limit: number | undefined,
  engine: EngineName,
  { ioThreads = 0, listenClientUrls }: Pick<DaemonConfig, 'ioThreads' | 'listenClientUrls'>,
): DescriptorShares {
  if (limit === undefined) return { reserved: BASIC_RESERVE, clientsMax: CONNECTIONS_MAX_UNKNOWN };
  // Each TCP address has threads of its own.
  const threads = ioThreads * listenClientUrls.filter(({ port }) => port !== undefined).length;
  const reserved = BASIC_RESERVE + engineDescriptors(engine, limit) + PER_IO_THREAD * threads;
  if (limit > reserved) return { reserved, clientsMax: limit - reserved };
  throw new StartError(
    'file descriptor limit of etcd process is too low; please set higher',
    `limit ${limit}, recommended more than ${reserved}`,
    { hint: `raise it with ulimit -n${threads > 0 ? ', or lower --io-threads' : ''}` },
  );
}
