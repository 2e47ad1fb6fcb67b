/**
 * Finds the initial members through a discovery token in another etcd cluster (etcd v3.7.1
 * server/etcdserver/api/v3discovery). The operator stores the cluster size under the token beforehand. Each member
 * registers its peer URLs there, and the first members to register, up to that size, form the cluster.
 *
 * A member polls for the others instead of watching. That is sufficient, because discovery takes a few seconds once in
 * the life of a cluster.
 */
import { errorOf, hexOf, retry, sleep, type Clock, type Logger } from '@kv/base';
import { MemberError, parseInitialCluster } from '@kv/member';
import type { MemberConfig, MemberId, StartProgress } from '@kv/member';

const POLL_MS = 500;
/** The delay after a failure doubles from 2 s up to 2 to the power of this number, in seconds. */
const BACKOFFS_MAX = 8;

export interface FoundRecord {
  readonly key: string;
  readonly value: string;
  readonly createRevision: bigint;
}

/** The etcd cluster that acts as the discovery service. Each method rejects if the service does not respond. */
export interface DiscoveryService {
  get(key: string): Promise<string | undefined>;
  /** Returns all keys that start with the prefix. */
  list(prefix: string): Promise<readonly FoundRecord[]>;
  put(key: string, value: string): Promise<void>;
}

export interface DiscoveringMember {
  readonly id: MemberId;
  /** The member in the syntax of `--initial-cluster`: `name=url` for each of its peer URLs. */
  readonly text: string;
}

interface DiscoveryPorts {
  readonly service: DiscoveryService;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly report?: (progress: StartProgress) => void;
}

/** Returns the key prefix under which etcd's discovery protocol stores the data of a token. */
const prefixOf = (token: string): string => `/_etcd/registry/${token}`;

/**
 * Registers this member and returns the initial members in the order of their registration. It waits for them without a
 * timeout. Throws `discovery_failed` if the token is unknown, or if its cluster is already complete without this
 * member.
 */
export async function discoverByToken(
  token: string,
  self: DiscoveringMember,
  ports: DiscoveryPorts,
): Promise<MemberConfig['initialCluster']> {
  const ownKey = `${prefixOf(token)}/members/${hexOf(self.id)}`;
  const check = (): Promise<Found> =>
    withBackoff(ports, 'cluster status check', () => findCluster(token, ownKey, ports.service));
  await check();
  await withBackoff(ports, 'register member itself', () => ports.service.put(ownKey, self.text));
  ports.logger.log('info', 'register member itself successfully', {
    memberKey: ownKey,
    memberInfo: self.text,
  });
  let found = await check();
  while (found.members.length < found.size) {
    ports.report?.({
      phase: 'founding',
      reason: `${found.members.length} of ${found.size} members have registered with the discovery service`,
      hint: 'start the other members with the same --discovery-token',
    });
    await sleep(ports.clock, POLL_MS);
    found = await check();
  }
  const text = found.members
    .slice(0, found.size)
    .map(({ value }) => value.trim())
    .join(',');
  const members = parseInitialCluster(text);
  if (!members.ok) throw failed('discovery: invalid peer URL');
  ports.logger.log('info', 'discovery joined cluster successfully', { cluster: text });
  return members.value;
}

interface Found {
  readonly size: number;
  /** The registered members, in the order of their registration. */
  readonly members: readonly FoundRecord[];
}

async function findCluster(
  token: string,
  ownKey: string,
  service: DiscoveryService,
): Promise<Found> {
  const text = await service.get(`${prefixOf(token)}/_config/size`);
  if (text === undefined) throw failed('discovery: size key not found');
  const size = /^[+-]?\d{1,9}$/.test(text) ? Number(text) : 0;
  if (size <= 0) throw failed('discovery: size key is bad');
  const records = await service.list(`${prefixOf(token)}/members`);
  const members = records
    .filter(({ value }) => value.includes('='))
    .toSorted((a, b) => (a.createRevision < b.createRevision ? -1 : 1));
  const isFull = members.length >= size;
  if (isFull && !members.slice(0, size).some(({ key }) => key === ownKey)) {
    throw failed('discovery: cluster is full');
  }
  return { size, members };
}

/**
 * Retries an operation forever with exponential backoff. A `MemberError` is not retried, because it reports a permanent
 * failure.
 */
function withBackoff<T>(
  ports: DiscoveryPorts,
  step: string,
  attempt: () => Promise<T>,
): Promise<T> {
  return retry(attempt, (error, failures) => {
    if (error instanceof MemberError) throw error;
    const seconds = 2 ** Math.min(failures, BACKOFFS_MAX);
    ports.logger.log('warn', 'retry connecting to discovery service', {
      reason: step,
      backoff: `${seconds}s`,
      error: errorOf(error),
    });
    ports.report?.({
      phase: 'founding',
      reason: `the discovery service does not respond: ${errorOf(error).message}`,
      hint: 'check --discovery-endpoints',
    });
    return sleep(ports.clock, seconds * 1000);
  });
}

function failed(reason: string): MemberError {
  return new MemberError('discovery_failed', `failed to join discovery cluster (${reason})`);
}
