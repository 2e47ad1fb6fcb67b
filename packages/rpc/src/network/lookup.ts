/** The name lookups of the process. Every outgoing connection uses these instead of Node's default; `name-resolver.ts` says why. */
import type { LookupAddress, SrvRecord } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { searchDns } from '@kv/wire/dns-search';
import { queryAddresses, querySrv } from './dns-queries.js';
import { HostLookups } from './host-lookups.js';
import { listedNames } from './name-files.js';
import { resolveName, type Addresses, type NameSources } from './name-resolver.js';
import { SharedLookups } from './shared-lookups.js';

// An import of these modules would evaluate all their exports, which costs a short command several milliseconds.
const { readFileSync } = process.getBuiltinModule('node:fs');
const { isIP } = process.getBuiltinModule('node:net');

/** Node abandons a connection attempt after this time if the name has another address. Its default is too short for a distant host. */
const ATTEMPT_MS = 1000;

const library = new HostLookups(
  (host) => {
    const { promises, ADDRCONFIG } = process.getBuiltinModule('node:dns');
    // The hint is the one with which Node's sockets look names up.
    const hints = process.platform === 'win32' ? 0 : ADDRCONFIG;
    return promises.lookup(host, { all: true, hints });
  },
  { monotonicMs: () => performance.now() },
);

const sources: NameSources = {
  read(file) {
    try {
      return readFileSync(`/etc/${file}`, 'utf8');
    } catch {
      return '';
    }
  },
  query: queryAddresses,
  askSystem: (host) => library.addressesOf(host),
};

// Other systems keep their name servers elsewhere than in /etc, for example one set for each VPN.
const lookups = new SharedLookups((host, signal) =>
  process.platform === 'linux' ? resolveName(host, sources, signal) : sources.askSystem(host),
);

/**
 * Resolves with at least one address, IPv4 before IPv6 as in Go. Rejects with the code `ENOTFOUND`, or with `EAI_AGAIN` if a name server has
 * failed. Abort `signal` when the result is no longer needed.
 */
export async function addressesOf(host: string, signal?: AbortSignal): Promise<Addresses> {
  const family = isIP(host);
  if (family !== 0) return [{ address: host, family }];
  return (await lookups.addressesOf(host, signal)).toSorted((a, b) => a.family - b.family);
}

/** Resolves with the first of {@link addressesOf}. */
export async function addressOf(host: string): Promise<string> {
  const [first] = (await addressesOf(host)) as readonly [LookupAddress];
  return first.address;
}

/**
 * Resolves with the host names of an IP address: those in the hosts file, or else those in DNS. Node's `dns.reverse` reads that file too, but
 * returns only a line's aliases. In a pod, the name that it leaves out is the pod's own full name.
 */
export async function namesOf(address: string): Promise<readonly string[]> {
  const listed = listedNames(address, sources.read('hosts'));
  return listed.length > 0
    ? listed
    : process.getBuiltinModule('node:dns').promises.reverse(address);
}

/** Finds SRV records, and completes a short name with the search domains. */
export const srvRecordsOf = (name: string): Promise<SrvRecord[]> =>
  searchDns(name, sources.read('resolv.conf'), querySrv);

/** Leaves out IPv6 on a machine that has only IPv4, and the reverse, as the C library does for Node's sockets. */
function dialable(addresses: Addresses): Addresses {
  if (addresses.every(({ family }) => family === addresses[0]?.family)) return addresses;
  try {
    const own = Object.values(process.getBuiltinModule('node:os').networkInterfaces()).flat();
    // A loopback address needs no other interface, and a server may listen on only one of the two.
    const usable = addresses.filter(
      ({ address, family }) =>
        /^(127\.|::1$)/.test(address) ||
        own.some((each) => each?.internal === false && each.family === `IPv${family}`),
    );
    return usable.length > 0 ? usable : addresses;
  } catch {
    // A sandbox can forbid listing the interfaces.
    return addresses;
  }
}

export interface LookupOptions {
  readonly lookup: LookupFunction;
  readonly autoSelectFamilyAttemptTimeout: number;
}

/** Returns the options with which `net.connect` and `tls.connect` use {@link addressesOf}. */
export function lookupOptions(signal?: AbortSignal): LookupOptions {
  const lookup: LookupFunction = (host, options, callback) => {
    addressesOf(host, signal).then(
      (found) => {
        const addresses = dialable(found);
        const [first] = addresses;
        if (options.all === true || first === undefined) callback(null, [...addresses]);
        else callback(null, first.address, first.family);
      },
      (error: unknown) => {
        callback(error as NodeJS.ErrnoException, []);
      },
    );
  };
  return { lookup, autoSelectFamilyAttemptTimeout: ATTEMPT_MS };
}

/** Opens a socket with `open`, and cancels the lookup of its host if the socket is closed before that has finished. */
export function withLookup<S extends NodeJS.EventEmitter>(open: (options: LookupOptions) => S): S {
  const closed = new AbortController();
  return open(lookupOptions(closed.signal)).once('close', () => {
    closed.abort();
  });
}
