/** Asks a member whether it is ready, and the other members whether they run. */
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { errorOf, fieldsOf, parseJson, textIn, textsIn } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { isWildcard, urlsIn } from './addresses.js';
import { dataDirOf } from './data.js';
import { readIfPresent } from './files.js';
import type { Places, Settings } from './machine.js';

export type Condition =
  | { readonly state: 'ready' }
  /** A `silent` member does not respond. An `unhealthy` one has completed its start, but cannot serve now. */
  | {
      readonly state: 'silent' | 'waiting' | 'unhealthy';
      readonly reason: string;
      readonly phase?: string;
    };

export interface Peer {
  readonly name: string;
  /** Why the member cannot be reached, or undefined if it responds. */
  readonly problem: string | undefined;
}

const TIMEOUT_MS = 3000;

/** `prefix` begins the names of the settings with the certificate to present. */
async function request(
  url: URL,
  settings: Settings,
  prefix: 'ETCD_' | 'ETCD_PEER_',
): Promise<{ isOk: boolean; body: string }> {
  const [ca, cert, key] = ['TRUSTED_CA_FILE', 'CERT_FILE', 'KEY_FILE'].map((name) =>
    readIfPresent(settings.get(prefix + name) ?? ''),
  );
  const get = url.protocol === 'https:' ? getSecure : getPlain;
  const sent = get(url, { ca, cert, key, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) });
  // An error after the headers also fails the reading of the body.
  sent.on('error', () => undefined);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return { isOk: response.statusCode === 200, body: await text(response) };
}

function ownUrl(settings: Settings, path: string): URL {
  const [base] = ['ETCD_LISTEN_METRICS_URLS', 'ETCD_ADVERTISE_CLIENT_URLS'].flatMap((name) =>
    urlsIn(settings.get(name)),
  );
  const url = new URL(path, base);
  if (isWildcard(url)) url.hostname = '127.0.0.1';
  return url;
}

function problemOf(error: unknown): string {
  if (systemCode(error) === 'ECONNREFUSED') return 'not running';
  return systemCode(error) === 'ABORT_ERR' ? 'no response' : errorOf(error).message.trim();
}

/** Never rejects. */
export async function conditionOf(settings: Settings): Promise<Condition> {
  try {
    const { body } = await request(ownUrl(settings, '/_kv/waiting'), settings, 'ETCD_');
    const { name, isWaiting, reason, hint, phase } = fieldsOf(parseJson(body));
    if (name !== settings.get('ETCD_NAME')) {
      return { state: 'silent', reason: 'another process responds at its address' };
    }
    if (isWaiting === true) {
      const sentences = [reason, hint].flatMap((each) => textIn(each) ?? []);
      return { state: 'waiting', reason: sentences.join('; '), phase: textIn(phase) ?? '' };
    }
  } catch (error) {
    return { state: 'silent', reason: problemOf(error) };
  }
  const health = await request(ownUrl(settings, '/readyz'), settings, 'ETCD_').catch(
    () => undefined,
  );
  if (health?.isOk === true) return { state: 'ready' };
  const failed = /^\[-\](.*)/m.exec(health?.body ?? '')?.[1];
  return { state: 'unhealthy', reason: failed ?? 'its health check does not complete' };
}

/** The member's own record comes first, because the installed list is out of date after another member was added or has moved. */
export function otherMembers(settings: Settings, places: Places): { name: string; url: URL }[] {
  const listed = (settings.get('ETCD_INITIAL_CLUSTER') ?? '')
    .split(',')
    .flatMap((entry) => urlsIn(entry).map((url) => ({ name: entry.replace(/=.*/, ''), url })));
  const record = readIfPresent(join(dataDirOf(settings, places), 'member', 'cluster.json'));
  const recorded = textsIn(fieldsOf(parseJson(record?.toString() ?? ''))['peerUrls'])
    .flatMap((each) => urlsIn(each))
    .map((url) => listed.find((each) => each.url.host === url.host) ?? { name: url.host, url });
  return (recorded.length > 0 ? recorded : listed).filter(
    ({ name }) => name !== settings.get('ETCD_NAME'),
  );
}

/** Tries the peer URL of each other member, as this member would. */
export function peersOf(settings: Settings, places: Places): Promise<Peer[]> {
  return Promise.all(
    otherMembers(settings, places).map(async ({ name, url }) => ({
      name,
      problem: await request(new URL('/version', url), settings, 'ETCD_PEER_').then(
        () => undefined,
        problemOf,
      ),
    })),
  );
}
