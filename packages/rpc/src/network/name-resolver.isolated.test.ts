/** Goal: names resolve as in Go, and the C library is asked only where it knows more. Method: fake files, timers, name servers and C library. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { realTime } from '../clock.js';
import { codeOf, dnsError } from './dns-message.js';
import { resolveAddress, resolveName, resolveService, type NameSources } from './name-resolver.js';
import { reverseName } from './name-syntax.js';

/** Records or an error code, and the milliseconds that they take. */
type Reply = readonly [outcome: readonly unknown[] | string, delayMs?: number];

interface Host {
  readonly hosts?: string;
  readonly 'nsswitch.conf'?: string;
  'resolv.conf'?: string;
  readonly hostname?: string;
  /** The reply for a record type, a server or a name. Other names do not exist, and there are no IPv6 addresses by default. */
  readonly dns?: Readonly<Record<string, Reply>>;
}

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  vi.spyOn(realTime, 'setTimeout').mockImplementation(setTimeout);
  vi.spyOn(realTime, 'clearTimeout').mockImplementation(clearTimeout);
});
afterEach(() => void vi.useRealTimers());

const sourcesOf = (host: Host, asked = new Set<string>()): NameSources => ({
  read: (file) => host[file] ?? '',
  hostname: () => host.hostname ?? 'node',
  askSystem: () => Promise.resolve([{ address: 'library', family: 4 }]),
  randomBelow: (limit) => limit - 1,
  exchange: (question, { address, timeoutMs }, signal) =>
    new Promise((resolve, reject) => {
      asked.add(question.name);
      const { dns = {} } = host;
      const [outcome, delayMs = 0] = dns[question.type] ??
        dns[address] ??
        dns[question.name] ?? ['ENOTFOUND'];
      const respond = (): void => {
        if (delayMs > timeoutMs) reject(dnsError('ETIMEOUT', question));
        else if (typeof outcome === 'string') reject(dnsError(outcome, question));
        else if (question.type === 'AAAA' && !('AAAA' in dns))
          reject(dnsError('ENODATA', question));
        else resolve(outcome as never[]);
      };
      if (delayMs === 0) respond();
      const timer = setTimeout(respond, Math.min(delayMs, timeoutMs));
      signal.addEventListener('abort', () => {
        clearTimeout(timer);
        reject(dnsError('ECANCELLED', question));
      });
    }),
});

const { signal } = new AbortController();

/** Returns what was asked, followed by the addresses or the error's code. The clock then shows when the last query ended. */
async function resolve(name: string, host: Host, ipv6WaitMs?: number): Promise<string> {
  const asked = new Set<string>();
  const pending = resolveName(name, sourcesOf(host, asked), signal, ipv6WaitMs).then(
    ({ addresses }) => addresses.map(({ address }) => address),
    (error: unknown) => [String(codeOf(error))],
  );
  await vi.runAllTimersAsync();
  return [...asked, ...(await pending)].join(' ');
}

const KNOWN: Reply = [['10.0.0.2']];
const SILENT: Reply = [[], Infinity];
const hosts = '# 10.0.0.9 a\n10.0.0.1\tb A # c\nnonsense a\nfd00::1 a\n10.0.0.1 a\n10.0.0.7 aa';
const search = { 'resolv.conf': 'search x y' };
const desktop = { 'nsswitch.conf': 'hosts: files mdns4_minimal [NOTFOUND=return] dns myhostname' };
const TWO_SERVERS = 'nameserver ::a\nnameserver ::b\n';

it.each<[string, Host, string]>([
  ['a', { hosts }, '10.0.0.1 fd00::1'],
  ['B.', { hosts }, '10.0.0.1'],
  ['c', { hosts }, 'c ENOTFOUND'],
  ['a', { hosts, 'nsswitch.conf': 'hosts: dns files', dns: { a: KNOWN } }, 'a 10.0.0.2'],
  ['a', { 'nsswitch.conf': 'hosts: files resolve', dns: { a: KNOWN } }, 'a 10.0.0.2'],
  ['c', { 'nsswitch.conf': 'hosts: files # dns' }, 'ENOTFOUND'],
  ['localhost', search, '127.0.0.1 ::1'],
  ['a', { ...search, dns: { 'a.x': SILENT, 'a.y': KNOWN } }, 'a.x a.y 10.0.0.2'],
  ['a', { ...search, dns: { 'a.x': ['ESERVFAIL'] } }, 'a.x a.y a EAI_AGAIN'],
  ['a', { hostname: 'node.corp.test' }, 'a.corp.test a ENOTFOUND'],
  ['a', { ...search, hostname: 'node.corp.test' }, 'a.x a.y a ENOTFOUND'],
  ['a', { 'resolv.conf': 'nameserver ::a\t# ours', dns: { '::a': KNOWN } }, 'a 10.0.0.2'],
  ['a', { dns: { A: KNOWN, AAAA: [['fd00::2'], 4000] } }, 'a 10.0.0.2 fd00::2'],
  ['a', { ...desktop, dns: { a: KNOWN } }, 'a 10.0.0.2'],
  ['a', desktop, 'a library'],
  ['a.local', desktop, 'a.local library'],
  ['a', { ...desktop, dns: { a: SILENT } }, 'a EAI_AGAIN'],
  ['127.1', {}, '127.0.0.1'],
  ['10.0.0.256', desktop, 'ENOTFOUND'],
  ['bücher.test', {}, 'xn--bcher-kva.test ENOTFOUND'],
  ['a.onion', {}, 'ENOTFOUND'],
])('%s with %j: %s', async (name, host, expected) => {
  expect(await resolve(name, host)).toBe(expected);
});

it.each<[Reply, Reply, string, string, number]>([
  [['ESERVFAIL'], KNOWN, '', '10.0.0.2', 0],
  [['EREFUSED'], KNOWN, '', '10.0.0.2', 0],
  [['ENOTFOUND'], KNOWN, '', 'ENOTFOUND', 0],
  [[['10.0.0.1'], 4000], ['ENOTFOUND'], '', '10.0.0.1', 4000],
  [[['10.0.0.1'], 8000], SILENT, 'timeout:9', '10.0.0.1', 8000],
  [SILENT, KNOWN, '', '10.0.0.2', 1300],
  [SILENT, ['ENOTFOUND'], '', 'ENOTFOUND', 5000],
  [SILENT, SILENT, '', 'EAI_AGAIN', 12_000],
  [SILENT, SILENT, 'timeout:2 attempts:3', 'EAI_AGAIN', 9000],
  [SILENT, SILENT, 'single-request', 'EAI_AGAIN', 24_000],
])(
  'the servers %j and %j with the options "%s" give %s after %i ms',
  async (a, b, options, result, ms) => {
    const host = { 'resolv.conf': `${TWO_SERVERS}options ${options}`, dns: { '::a': a, '::b': b } };
    expect([await resolve('a', host, 300), Date.now()]).toEqual([`a ${result}`, ms]);
  },
);

it('leaves no query or timer behind when it is cancelled', async () => {
  const caller = new AbortController();
  const sources = sourcesOf({ 'resolv.conf': TWO_SERVERS, dns: { a: SILENT } });
  const result = resolveName('a', sources, caller.signal);
  await vi.advanceTimersByTimeAsync(1500);
  expect(vi.getTimerCount()).toBe(4);
  caller.abort();
  await expect(result).rejects.toThrow('aborted');
  expect(vi.getTimerCount()).toBe(0);
});

it('uses the current name servers for each reverse lookup', async () => {
  const host: Host = { dns: { '::a': [['old']], '::b': [['new']] } };
  const sources = sourcesOf(host);
  const ask = (resolvConf: string) => {
    host['resolv.conf'] = resolvConf;
    return resolveAddress('10.0.0.1', sources, signal);
  };
  expect(await ask('nameserver ::a')).toEqual(['old']);
  expect(await ask('nameserver ::b')).toEqual(['new']);
  const rotating = `${TWO_SERVERS}options rotate`;
  expect([...(await ask(rotating)), ...(await ask(rotating))].sort()).toEqual(['new', 'old']);
});

it.each([
  ['::ffff:10.0.0.1', '1.0.0.10.in-addr.arpa.'],
  ['fe80::1:ab%eth0', `b.a.0.0.1.${'0.'.repeat(24)}8.e.f.ip6.arpa.`],
])('looks %s up as %s', (address, name) => {
  expect(reverseName(address)).toBe(name);
});

it('orders SRV records by priority, and draws them by weight', async () => {
  const records = [
    { name: 'spare', priority: 2, weight: 9 },
    { name: 'unweighted', priority: 1, weight: 0 },
    { name: 'light', priority: 1, weight: 1 },
    { name: 'heavy', priority: 1, weight: 5 },
  ];
  const found = await resolveService('_e._tcp.x', sourcesOf({ dns: { SRV: [records] } }), signal);
  expect(found.map(({ name }) => name)).toEqual(['heavy', 'light', 'unweighted', 'spare']);
});

it('reports the timeout of an SRV lookup although a later server refuses', async () => {
  const host: Host = { 'resolv.conf': TWO_SERVERS, dns: { '::a': SILENT, '::b': ['EREFUSED'] } };
  const result = resolveService('_e._tcp.x', sourcesOf(host), signal).catch(codeOf);
  await vi.runAllTimersAsync();
  expect(await result).toBe('ETIMEOUT');
});
