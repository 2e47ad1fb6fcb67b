/** Declares the flags for the storage, the listeners and the limits of one member. */
import { quote } from '@kv/base';
import { engineNames, isEngineName, type EngineName } from '@kv/engine';
import type { Note } from '../report.js';
import { countOrDefault, toCount } from './counts.js';

const IO_THREADS_MAX = 64;
const REQUEST_BYTES_RECOMMENDED = 10 * 1024 * 1024;

export const MEMBER_FLAGS = [
  {
    name: 'name',
    type: 'string',
    default: 'default',
    text: 'Name of this member, as it appears in --initial-cluster and in the member list.',
    fields: { member: 'name' },
  },
  {
    name: 'data-dir',
    type: 'string',
    default: '',
    text: 'Directory in which the member stores its data. If empty, the member uses <name>.etcd in the working directory.',
  },
  {
    name: 'wal-dir',
    type: 'string',
    default: '',
    text: 'Directory of the write-ahead log (WAL). If empty, the WAL is in member/wal inside the data directory.',
    fields: { member: 'walDir' },
  },
  {
    name: 'storage-engine',
    type: 'string',
    default: '',
    text: 'Storage engine for keys and values: sqlite, rocksdb or leveldb. If empty, an existing data directory keeps its engine and a new one uses sqlite. To change the engine of existing data, run "kvutl convert".',
    isOwn: true,
    fields: { daemon: 'storageEngine' },
    check: (name: string): string | undefined =>
      name === '' || isEngineName(name)
        ? undefined
        : `--storage-engine must be one of ${engineNames.join(', ')} (set to ${quote(name)})`,
    convert: (name: string): EngineName | undefined => (isEngineName(name) ? name : undefined),
  },
  {
    name: 'snapshot-count',
    type: 'u64',
    default: '10000',
    text: 'Number of log entries that the member applies between two snapshots, unless they reach the size limit of the WAL first. With 0, the default is used.',
    fields: { member: 'snapshotCount' },
    convert: (count: bigint, notes: Note[]): number =>
      countOrDefault('snapshot-count', count, 10_000, notes),
  },
  {
    name: 'heartbeat-interval',
    type: 'uint',
    default: '100',
    text: 'Time in milliseconds between two heartbeats of the leader, which is also the length of a Raft tick. Must be greater than 0.',
    fields: { member: 'heartbeatIntervalMs' },
  },
  {
    name: 'election-timeout',
    type: 'uint',
    default: '1000',
    text: 'Time in milliseconds that a follower waits without a message from the leader before it starts an election. Must be at least 5 times --heartbeat-interval, and at most 50000.',
    fields: { member: 'electionTimeoutMs' },
  },
  {
    name: 'initial-election-tick-advance',
    type: 'bool',
    default: 'true',
    text: 'Shorten the first election timeout after a start, so that a new cluster gets a leader sooner.',
    fields: { member: 'initialElectionTickAdvance' },
  },
  {
    name: 'listen-peer-urls',
    type: 'urls',
    default: 'http://localhost:2380',
    text: 'Comma-separated URLs on which the member listens for other members. The host of an http or https URL must be an IP address or localhost.',
    fields: { daemon: 'listenPeerUrls' },
  },
  {
    name: 'listen-client-urls',
    type: 'urls',
    default: 'http://localhost:2379',
    text: 'Comma-separated URLs on which the member listens for clients. They serve gRPC, and also HTTP unless --listen-client-http-urls is set. The host of an http or https URL must be an IP address or localhost.',
    fields: { daemon: 'listenClientUrls' },
  },
  {
    name: 'listen-client-http-urls',
    type: 'urls',
    default: '',
    text: 'Comma-separated URLs that serve only the HTTP requests of clients; --listen-client-urls then serves only gRPC. If empty, --listen-client-urls serves both. The host of an http or https URL must be an IP address or localhost.',
    fields: { daemon: 'listenClientHttpUrls' },
  },
  {
    name: 'max-snapshots',
    type: 'uint',
    default: '5',
    text: 'Number of snapshot files to keep. With 0, all are kept. Deprecated.',
    fields: { member: 'maxSnapshots' },
  },
  {
    name: 'max-wals',
    type: 'uint',
    default: '5',
    text: 'Number of WAL segment files to keep. Segments that are still needed are never deleted. With 0, all are kept.',
    fields: { member: 'maxWals' },
  },
  {
    name: 'memory-mlock',
    type: 'bool',
    default: 'false',
    text: 'In etcd, locks the pages of the database in memory.',
    noEffect: 'the store is SQLite, not bbolt',
  },
  {
    name: 'quota-backend-bytes',
    type: 'i64',
    default: '0',
    text: 'Size of the store in bytes at which the member raises the NOSPACE alarm and refuses writes that add data. With 0, the quota is 2 GiB, or more on a follower whose source needs that. With a negative value, there is no quota.',
    fields: { member: 'quotaBackendBytes' },
  },
  {
    name: 'backend-bbolt-freelist-type',
    type: 'string',
    default: '',
    text: 'In etcd, selects the data structure in which bbolt tracks free pages.',
    noEffect: 'the store is SQLite, not bbolt',
  },
  {
    name: 'backend-batch-interval',
    type: 'duration',
    default: '0s',
    text: 'In etcd, the longest time before a storage transaction is committed.',
    noEffect: 'the store decides when to commit, and the WAL makes each write durable',
  },
  {
    name: 'backend-batch-limit',
    type: 'int',
    default: '0',
    text: 'In etcd, the number of operations after which a storage transaction is committed.',
    noEffect: 'the store decides when to commit, and the WAL makes each write durable',
  },
  {
    name: 'max-txn-ops',
    type: 'uint',
    default: '128',
    text: 'Maximum number of comparisons in a transaction, and of operations in each of its two branches.',
    fields: { member: 'maxTxnOps' },
  },
  {
    name: 'max-request-bytes',
    type: 'uint',
    default: '1572864',
    text: 'Maximum size in bytes of a request that is written to the Raft log. A value above 10485760 (10 MiB) causes a warning.',
    fields: { member: 'maxRequestBytes' },
    convert: (bytes: bigint, notes: Note[]): number => requestBytesMax(bytes, notes),
  },
  {
    name: 'max-concurrent-streams',
    type: 'u32',
    default: '4294967295',
    text: 'Maximum number of requests and streams that a client may have open on one connection. With 0, there is no limit.',
    fields: { daemon: 'maxConcurrentStreams' },
  },
  {
    name: 'io-threads',
    type: 'uint',
    default: '0',
    text: 'Number of worker threads that handle client connections (TLS and HTTP/2) and read the values of large lists, at most 64. With 0, the main thread does both.',
    isOwn: true,
    fields: { daemon: 'ioThreads' },
    check: (threads: bigint): string | undefined =>
      threads <= IO_THREADS_MAX
        ? undefined
        : `--io-threads ${toCount(threads)}: more than ${IO_THREADS_MAX} threads help nobody`,
  },
  {
    name: 'grpc-keepalive-min-time',
    type: 'duration',
    default: '5s',
    text: 'Minimum time between two pings from a client. The member disconnects a client that keeps pinging more often. With 0, clients may ping at any rate.',
    fields: { daemon: 'grpcKeepaliveMinTimeMs' },
  },
  {
    name: 'grpc-keepalive-interval',
    type: 'duration',
    default: '2h',
    text: 'Time without incoming data after which the member pings a client connection. With 0, the member sends no pings.',
    fields: { daemon: 'grpcKeepaliveIntervalMs' },
  },
  {
    name: 'grpc-keepalive-timeout',
    type: 'duration',
    default: '20s',
    text: 'Time that the member waits for a client to acknowledge a ping before it closes the connection. With 0, the member sends no pings.',
    fields: { daemon: 'grpcKeepaliveTimeoutMs' },
  },
  {
    name: 'socket-reuse-port',
    type: 'bool',
    default: 'false',
    file: 'socket-options.reuse-port',
    text: 'Set SO_REUSEPORT on the listeners, so that several processes can listen on the same port.',
    fields: { daemon: 'socketReusePort' },
  },
  {
    name: 'socket-reuse-address',
    type: 'bool',
    default: 'false',
    file: 'socket-options.reuse-address',
    text: 'In etcd, sets SO_REUSEADDR on the listeners. Accepted and ignored: that option is always set.',
  },
  {
    name: 'enable-grpc-gateway',
    type: 'bool',
    default: 'true',
    text: 'Serve the API as JSON over HTTP under /v3/, and keys over plain HTTP under /kv/.',
    fields: { daemon: 'enableGrpcGateway' },
  },
  {
    name: 'enable-console',
    type: 'bool',
    default: 'false',
    text: 'Serve the web console under /console/ on the client URLs. If this flag is not set, the console is on when the JSON gateway is on and all client URLs that the member listens on are loopback addresses or Unix sockets.',
    isOwn: true,
  },
  {
    name: 'raft-read-timeout',
    type: 'duration',
    default: '5s',
    file: '',
    text: 'In etcd, the timeout for reading from a connection to another member.',
    noEffect: 'a stream between members is always closed after 5 s without data',
  },
  {
    name: 'raft-write-timeout',
    type: 'duration',
    default: '5s',
    file: '',
    text: 'In etcd, the timeout for writing to a connection to another member.',
    noEffect: 'a stream between members is always closed after 5 s without data',
  },
  {
    name: 'feature-gates',
    type: 'gates',
    default: '',
    text: 'Comma-separated list of Name=true or Name=false that turns optional features on or off. A gate that is not listed keeps its default.',
    fields: { daemon: 'featureGates' },
  },
] as const;

function requestBytesMax(given: bigint, notes: Note[]): number {
  const bytes = toCount(given);
  if (bytes > REQUEST_BYTES_RECOMMENDED) {
    notes.push({
      level: 'warn',
      message: 'exceeded recommended request limit',
      fields: {
        'max-request-bytes': bytes,
        'recommended-request-bytes': REQUEST_BYTES_RECOMMENDED,
      },
    });
  }
  return bytes;
}
