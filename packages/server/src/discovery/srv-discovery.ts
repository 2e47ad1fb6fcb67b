/**
 * Finds the initial members of a cluster in DNS SRV records (etcd v3.7.1 client/pkg/srv/srv.go, server/embed/config.go
 * `GetDNSClusterNames`).
 */
import { isIP } from 'node:net';
import { errorOf, parseGoUrl, retry, type Logger } from '@kv/base';
import { MemberError, parseInitialCluster } from '@kv/member';
import type { MemberConfig } from '@kv/member';

export interface SrvRecord {
  /** The host name. DNS servers return it with a trailing dot. */
  readonly target: string;
  readonly port: number;
}

export interface Resolver {
  /** Looks up the SRV records of a name such as `_service._tcp.domain`. Rejects if there are none. */
  srv(name: string): Promise<readonly SrvRecord[]>;
  /** Returns the first IP address of a host. Rejects if the host has none. */
  resolve(host: string): Promise<string>;
}

export interface SrvDiscovery {
  readonly domain: string;
  /** A suffix that is appended to the SRV service names as `-<suffix>`. Empty for no suffix. */
  readonly suffix: string;
}

interface Service {
  readonly name: string;
  readonly scheme: 'http' | 'https';
}

/** The error codes of a lookup that got no response, as opposed to the response that the name does not exist. */
const UNANSWERED: readonly unknown[] = ['EAI_AGAIN', 'ETIMEOUT', 'ECONNREFUSED'];
const ATTEMPTS_MAX = 3;

/**
 * Returns the initial members. Throws `bootstrap_failed` if DNS does not respond, if it lists no members, or if this member is not among them.
 */
export async function discoverBySrv(
  { domain, suffix }: SrvDiscovery,
  config: Pick<MemberConfig, 'name' | 'initialAdvertisePeerUrls'>,
  resolver: Resolver,
  logger: Logger,
): Promise<MemberConfig['initialCluster']> {
  const tail = suffix === '' ? '' : `-${suffix}`;
  const services: readonly Service[] = [
    { name: `etcd-server-ssl${tail}`, scheme: 'https' },
    { name: `etcd-server${tail}`, scheme: 'http' },
  ];
  const patient: Resolver = {
    srv: (name) => insist(name, () => resolver.srv(name)),
    resolve: (host) => insist(host, () => resolver.resolve(host)),
  };
  const found: string[] = [];
  const failures: string[] = [];
  for (const service of services) {
    const outcome = await lookUp(service, domain, config, patient).catch((error: unknown) => {
      if (error instanceof MemberError) throw error;
      return `error querying DNS SRV records for _${service.name} ${errorOf(error).message}`;
    });
    logger.log(
      'info',
      `get cluster for ${service.name.slice(0, service.name.length - tail.length)} SRV`,
      {
        'service-scheme': service.scheme,
        'service-name': service.name,
        'discovery-srv': domain,
        'found-cluster': typeof outcome === 'string' ? [] : outcome,
      },
    );
    if (typeof outcome === 'string') failures.push(outcome);
    else found.push(...outcome);
  }
  if (failures.length > 0) {
    logger.log('warn', 'failed to resolve during SRV discovery', { error: failures.join('\n') });
  }
  if (found.length === 0) throw failed(failures.join('\n'));
  for (const node of found) logger.log('info', 'got bootstrap from DNS for etcd-server', { node });
  return foundersOf(found, config.name);
}

/**
 * Repeats a lookup that fails, and throws `bootstrap_failed` if it never gets a response. To skip that name would leave members out, and this
 * member would found another cluster than they do. Some servers report a failure for every name that they lack, so that counts once it is repeated.
 */
function insist<T>(name: string, lookUpOnce: () => Promise<T>): Promise<T> {
  return retry(lookUpOnce, (error, attempt) => {
    const code = error instanceof Error && 'code' in error ? error.code : undefined;
    const isUnanswered = UNANSWERED.includes(code);
    if ((isUnanswered || code === 'ESERVFAIL') && attempt < ATTEMPTS_MAX) return;
    throw isUnanswered
      ? failed(`DNS does not respond to the lookup of ${name}: ${errorOf(error).message}`)
      : error;
  });
}

function foundersOf(found: readonly string[], name: string): MemberConfig['initialCluster'] {
  const members = parseInitialCluster(found.join(','));
  if (!members.ok) throw failed(members.reason);
  if (members.value.some((member) => member.name === name)) return members.value;
  throw failed(`cannot find local etcd member "${name}" in SRV records`);
}

/**
 * Returns `name=url` for each SRV record of a service. This member's record gets the member's name, and the others are
 * numbered from 0.
 */
async function lookUp(
  { name: service, scheme }: Service,
  domain: string,
  { name, initialAdvertisePeerUrls }: Pick<MemberConfig, 'name' | 'initialAdvertisePeerUrls'>,
  resolver: Resolver,
): Promise<readonly string[]> {
  const own = new Map<string, string>();
  for (const url of initialAdvertisePeerUrls) own.set(await addressOf(url, resolver), url);
  const members: string[] = [];
  let problem: unknown;
  let unnamed = 0;
  for (const { target, port } of await resolver.srv(`_${service}._tcp.${domain}`)) {
    const host = target.replace(/\.$/, '');
    const url = `${scheme}://${host}:${port.toString()}`;
    try {
      const advertised = own.get(await addressOf(url, resolver));
      const memberName = advertised === undefined ? (unnamed++).toString() : name;
      if (advertised !== undefined && !advertised.startsWith(`${scheme}:`)) {
        problem = new Error(
          `bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ${advertised}`,
        );
      } else members.push(`${memberName}=${url}`);
    } catch (error) {
      if (error instanceof MemberError) throw error;
      problem = error;
    }
  }
  if (members.length === 0 && problem !== undefined) throw errorOf(problem);
  return members;
}

/** Resolves the host of a URL and returns `ip:port`. */
async function addressOf(url: string, resolver: Resolver): Promise<string> {
  const parsed = parseGoUrl(url);
  const text = parsed.ok ? parsed.value.host : '';
  const colon = text.lastIndexOf(':');
  const host = text.slice(0, colon).replace(/^\[|\]$/g, '');
  const ip = isIP(host) === 0 ? await resolver.resolve(host) : host;
  return `${ip}${text.slice(colon)}`;
}

function failed(message: string): MemberError {
  return new MemberError('bootstrap_failed', `error setting up initial cluster: ${message}`);
}
