/** Goal: names resolve as in Go, and the C library is asked only where it knows more. Method: fake files, name servers and C library. */
import { expect, it } from 'vitest';
import { resolveName } from './name-resolver.js';

interface Host {
  readonly hosts?: string;
  readonly 'nsswitch.conf'?: string;
  readonly 'resolv.conf'?: string;
  /** An address or an error code for each name. Other names do not exist. */
  readonly dns?: Readonly<Record<string, string>>;
}

/** Returns what was asked, followed by the addresses or the error's code. */
async function resolve(name: string, host: Host): Promise<string> {
  const asked: string[] = [];
  const found = (address: string) => Promise.resolve([{ address, family: 4 }]);
  const result = await resolveName(
    name,
    {
      read: (file) => host[file] ?? '',
      query(candidate) {
        asked.push(candidate);
        const code = host.dns?.[candidate] ?? 'ENOTFOUND';
        return /^\d/.test(code)
          ? found(code)
          : Promise.reject(Object.assign(new Error(), { code }));
      },
      askSystem: () => found('library'),
    },
    new AbortController().signal,
  ).then(
    (addresses) => addresses.map(({ address }) => address),
    (error: unknown) => [(error as NodeJS.ErrnoException).code],
  );
  return [...asked, ...result].join(' ');
}

const hosts = '# 10.0.0.9 a\n10.0.0.1\tb A # c\nnonsense a\nfd00::1 a\n10.0.0.1 a\n10.0.0.7 aa';
const search = { 'resolv.conf': 'search x y' };
const desktop = { 'nsswitch.conf': 'hosts: files mdns4_minimal [NOTFOUND=return] dns myhostname' };

it.each<[string, Host, string]>([
  ['a', { hosts }, '10.0.0.1 fd00::1'],
  ['B.', { hosts }, '10.0.0.1'],
  ['c', { hosts }, 'c ENOTFOUND'],
  ['a', { hosts, 'nsswitch.conf': 'hosts: dns files', dns: { a: '10.0.0.2' } }, 'a 10.0.0.2'],
  ['c', { 'nsswitch.conf': 'hosts: files # dns' }, 'ENOTFOUND'],
  ['localhost', search, '127.0.0.1 ::1'],
  ['a', { ...search, dns: { 'a.x': 'ETIMEOUT', 'a.y': '10.0.0.2' } }, 'a.x a.y 10.0.0.2'],
  ['a', { ...search, dns: { 'a.x': 'ESERVFAIL' } }, 'a.x a.y a EAI_AGAIN'],
  ['a', { ...desktop, dns: { a: '10.0.0.2' } }, 'a 10.0.0.2'],
  ['a', desktop, 'a library'],
  ['a.local', desktop, 'library'],
  ['a', { ...desktop, dns: { a: 'ETIMEOUT' } }, 'a EAI_AGAIN'],
  ['127.1', {}, 'library'],
])('%s with %j: %s', async (name, host, expected) => {
  expect(await resolve(name, host)).toBe(expected);
});
