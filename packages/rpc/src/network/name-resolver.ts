/**
 * Finds the addresses of a host name as Go's own resolver does: in the hosts file and in DNS, without occupying a thread.
 *
 * Node's `dns.lookup` blocks one of the four threads of libuv's pool, and only two such lookups run at a time. Two names that get no answer
 * therefore delay every other name. They also delay the exit, because Node waits for the pool's threads even in `process.exit`.
 */
import type { LookupAddress } from 'node:dns';
import { searchedNames } from '@kv/wire/dns-search';
import { hostSources, listedAddresses } from './name-files.js';

export type Addresses = readonly LookupAddress[];

export interface NameSources {
  /** Returns the text of a file in `/etc`, which is empty if there is no such file. */
  read(file: 'hosts' | 'nsswitch.conf' | 'resolv.conf'): string;
  /** Asks DNS for exactly this name. Rejects with one of the error codes of `node:dns`. */
  query(name: string, signal: AbortSignal): Promise<Addresses>;
  /** Asks the C library, which also knows sources such as mDNS and LDAP. It occupies a thread and cannot be cancelled. */
  askSystem(name: string): Promise<Addresses>;
}

/** The codes with which a name server states that the name has no address. */
const ABSENT: readonly unknown[] = ['ENOTFOUND', 'ENODATA', 'EBADNAME'];

const LOOPBACK: Addresses = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

/** Resolves with at least one address. Rejects as `dns.lookup` does, with the code `ENOTFOUND` or `EAI_AGAIN`. */
export async function resolveName(
  host: string,
  sources: NameSources,
  signal: AbortSignal,
): Promise<Addresses> {
  const name = host.toLowerCase();
  // The C library accepts short forms of addresses, such as 127.1, and asks no server for them.
  if (/^[\d.]*$/.test(name)) return sources.askSystem(host);
  const order = hostSources(sources.read('nsswitch.conf'));
  const hasOthers = order.some((source) => source !== 'files' && source !== 'dns');
  const isMulticast = order.some((source) => source.startsWith('mdns')) && /\.local\.?$/.test(name);
  const failures: unknown[] = [];
  for (const source of order) {
    let found: Addresses = [];
    if (source === 'files') found = listedAddresses(name, sources.read('hosts'));
    if (source === 'dns' && !isMulticast) found = await search(name, sources, signal, failures);
    if (found.length > 0) return found;
  }
  // After a timeout, the C library would wait for the same name server, and block a thread meanwhile.
  if (hasOthers && !failures.includes('ETIMEOUT')) return sources.askSystem(host);
  const code = failures.every((each) => ABSENT.includes(each)) ? 'ENOTFOUND' : 'EAI_AGAIN';
  const error = new Error(`getaddrinfo ${code} ${host}`);
  throw Object.assign(error, { code, syscall: 'getaddrinfo', hostname: host });
}

/** Tries the name with each search domain, and adds the code of each failed query to `failures`. */
async function search(
  name: string,
  sources: NameSources,
  signal: AbortSignal,
  failures: unknown[],
): Promise<Addresses> {
  // RFC 6761, section 6.3: this name is never sent to a name server.
  if (/^localhost\.?$/.test(name)) return LOOPBACK;
  for (const candidate of searchedNames(name, sources.read('resolv.conf'))) {
    try {
      return await sources.query(candidate, signal);
    } catch (error) {
      signal.throwIfAborted();
      failures.push((error as NodeJS.ErrnoException).code);
    }
  }
  return [];
}
