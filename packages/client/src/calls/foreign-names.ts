/** Refuses the option names of other clients. JavaScript has no compiler to report them, so a lease, a user or TLS would be silently ignored. */
import { KvError } from './errors.js';

/** The option names of npm `etcd3`, Go's `clientv3.Config` and ioredis, each with its name in this client. */
const OF_CLIENTS: Readonly<Record<string, string>> = {
  hosts: 'endpoints',
  host: 'endpoints',
  port: 'endpoints',
  Endpoints: 'endpoints',
  credentials: 'tls',
  ssl: 'tls',
  TLS: 'tls',
  username: 'auth.user',
  Username: 'auth.user',
  password: 'auth.password',
  Password: 'auth.password',
  dialTimeout: 'dialTimeoutMs',
  DialTimeout: 'dialTimeoutMs',
  timeout: 'timeoutMs',
  grpcOptions: 'transport',
};

const OF_AUTH: Readonly<Record<string, string>> = {
  username: 'user',
  name: 'user',
  pass: 'password',
};

const OF_TLS: Readonly<Record<string, string>> = {
  rootCertificate: 'ca',
  certChain: 'cert',
  privateKey: 'key',
  servername: 'serverName',
};

const OF_CALLS: Readonly<Record<string, string>> = {
  leaseId: 'lease',
  leaseID: 'lease',
  prevKV: 'prevKv',
  timeout: 'timeoutMs',
  EX: 'ttlSeconds',
  PX: 'ttlSeconds',
  ex: 'ttlSeconds',
  ttlMs: 'ttlSeconds',
  expire: 'ttlSeconds',
  expiresIn: 'ttlSeconds',
  expireIn: 'ttlSeconds',
  expirationTtl: 'ttlSeconds',
  rev: 'revision',
  abortSignal: 'signal',
};

/** If one of these were ignored, the watch would silently miss the history that the caller asked for. */
const OF_WATCHES: Readonly<Record<string, string>> = {
  rev: 'startRevision',
  revision: 'startRevision',
  fromRevision: 'startRevision',
  start_revision: 'startRevision',
  prevKV: 'prevKv',
};

const OF_JOBS: Readonly<Record<string, string>> = {
  jobId: 'id',
  jobKey: 'id',
  singletonKey: 'id',
  deduplication: 'id',
  delay: 'delaySeconds',
  delayMs: 'delaySeconds',
  startAfter: 'runAt',
  notBefore: 'runAt',
  at: 'runAt',
};

const OF_SCHEDULES: Readonly<Record<string, string>> = {
  tz: 'timeZone',
  pattern: 'cron',
  every: 'everySeconds',
  everyMs: 'everySeconds',
};

const OF_WORKERS: Readonly<Record<string, string>> = {
  attempts: 'attemptsMax',
  maxAttempts: 'attemptsMax',
  retryLimit: 'attemptsMax',
};

/** If one of these were ignored, the subscriber would silently miss messages. */
const OF_SUBSCRIPTIONS: Readonly<Record<string, string>> = {
  durable: 'subscriber',
  durableName: 'subscriber',
  groupId: 'subscriber',
  consumerGroup: 'subscriber',
  subscriberName: 'subscriber',
  subscriberId: 'subscriber',
  startRevision: 'fromRevision',
  afterRevision: 'fromRevision',
};

const tables: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  client: OF_CLIENTS,
  auth: OF_AUTH,
  tls: OF_TLS,
  call: OF_CALLS,
  watch: OF_WATCHES,
  'queue.add': OF_JOBS,
  'queue.replace': OF_JOBS,
  'queue.take': OF_WORKERS,
  'queue.work': OF_WORKERS,
  subscribe: OF_SUBSCRIPTIONS,
  'queue.schedule': OF_SCHEDULES,
  'counter.add': { ttl: 'ttlSeconds' },
};

/**
 * Throws `config` for an option that has another name in this client, and ignores unknown names. `of` says what the
 * options are for.
 */
export function refuseForeignNames(options: object, of: string): void {
  const table = tables[of] ?? {};
  for (const name in options) {
    const right = Object.hasOwn(table, name) ? table[name] : undefined;
    if (right === undefined || (options as Record<string, unknown>)[name] === undefined) continue;
    const prefix = of === 'auth' || of === 'tls' ? `${of}.` : '';
    // A caller who only renamed `delayMs` would wait a thousand times too long.
    const unit = right.endsWith('Seconds') ? ', and its unit is seconds' : '';
    const message = `there is no option \`${prefix}${name}\`: it is called \`${prefix}${right}\` here${unit}`;
    throw new KvError('config', message, { outcome: 'definite' });
  }
}
