/** The name lookups of the process. Every outgoing connection uses these instead of Node's default; `name-resolver.ts` says why. */
import type { LookupAddress, SrvRecord } from 'node:dns';
import type { Resolver } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';
import { system } from '@kv/base/system';
import { searchDns } from '@kv/wire/dns-search';
import { realTime } from '../clock.js';
import { exchange } from './dns-exchange.js';
import { HostLookups } from './host-lookups.js';
import { listedNames } from './name-files.js';
import {
  resolveAddress,
  resolveName,
  resolveService,
  type Addresses,
  type Found,
  type NameSources,
} from './name-resolver.js';
import { SharedLookups } from './shared-lookups.js';

// An import of these modules would evaluate all their exports, which costs a short command several milliseconds.
const { readFileSync } = process.getBuiltinModule('node:fs');
const { connect, isIP } = process.getBuiltinModule('node:net');

/** Node abandons a connection attempt after this time if the name has another address. Its default is too short for a distant host. */
const ATTEMPT_MS = 1000;
/** How long IPv4 addresses wait for the IPv6 ones before the caller is asked whether it needs those. */
const IPV6_WAIT_MS = 300;

const library = new HostLookups((host) => {
  const { promises, ADDRCONFIG } = process.getBuiltinModule('node:dns');
  // The hint is the one with which Node's sockets look names up.
  const hints = system.usesAddressHint ? ADDRCONFIG : 0;
  return promises.lookup(host, { all: true, hints });
}, realTime);

const sources: NameSources = {
  read(file) {
    try {
      return readFileSync(`/etc/${file}`, 'utf8');
    } catch {
      return '';
    }
  },
  hostname: () => process.getBuiltinModule('node:os').hostname(),
  exchange,
  randomBelow: (limit) => process.getBuiltinModule('node:crypto').randomInt(limit),
  askSystem: (host) => library.addressesOf(host),
};

const forwardLookups = (ipv6WaitMs?: number): SharedLookups<Found> =>
  new SharedLookups(async (host, signal) =>
    system.hasResolverFiles
      ? resolveName(host, sources, signal, ipv6WaitMs)
      : { addresses: await sources.askSystem(host) },
  );
const completeLookups = forwardLookups();
const quickLookups = forwardLookups(IPV6_WAIT_MS);

/**
 * Resolves with at least one address, IPv4 before IPv6. Rejects with the code `ENOTFOUND`, or with `EAI_AGAIN` if a name server has
 * failed. Abort `signal` when the result is no longer needed.
 *
 * Some firewalls drop every query for IPv6 addresses. If those are late, `suffices` can accept the IPv4 addresses alone, instead of waiting
 * for the name servers' timeouts.
 */
export async function addressesOf(
  host: string,
  signal?: AbortSignal,
  suffices?: (ipv4: Addresses) => boolean | Promise<boolean>,
): Promise<Addresses> {
  const family = isIP(host);
  if (family !== 0) return [{ address: host, family }];
  let found = await (suffices ? quickLookups : completeLookups).resultOf(host, signal);
  if (found.isPartial === true && (await suffices?.(found.addresses)) !== true) {
    found = await completeLookups.resultOf(host, signal);
  }
  return found.addresses.toSorted((a, b) => a.family - b.family);
}

/** Resolves with the first of {@link addressesOf}. */
export async function addressOf(host: string): Promise<string> {
  const [first] = (await addressesOf(host, undefined, () => true)) as readonly [LookupAddress];
  return first.address;
}

/** For other systems than Linux. Node's default resolver would keep the name servers that it found first. */
const newResolver = (): Resolver =>
  new (process.getBuiltinModule('node:dns').promises.Resolver)({ timeout: 2000, tries: 3 });

const reverseLookups = new SharedLookups(async (address, signal) => {
  if (system.hasResolverFiles) return resolveAddress(address, sources, signal);
  // Node reads the hosts file too, but leaves out the first name of a line.
  const listed = listedNames(address, sources.read('hosts'));
  return listed.length > 0 ? listed : newResolver().reverse(address);
});

/** Resolves with the host names of an IP address, from the hosts file or from DNS. */
export const namesOf = (address: string): Promise<readonly string[]> =>
  reverseLookups.resultOf(address);

/** Finds SRV records, and completes a short name with the search domains. */
export const srvRecordsOf = (name: string): Promise<SrvRecord[]> =>
  system.hasResolverFiles
    ? resolveService(name, sources, new AbortController().signal)
    : searchDns(name, sources.read('resolv.conf'), (each) => newResolver().resolveSrv(each));

/** Node must know all addresses before it tries the first, so it takes a separate connection to learn that these are enough. */
async function acceptsConnections(
  addresses: Addresses,
  port: number,
  signal?: AbortSignal,
): Promise<boolean> {
  for (const { address: host } of addresses) {
    signal?.throwIfAborted();
    const socket = connect({ host, port, timeout: ATTEMPT_MS });
    const close = (): void => void socket.destroy();
    signal?.addEventListener('abort', close);
    const isAccepted = await new Promise<boolean>((resolve) => {
      socket.on('error', close).on('timeout', close);
      socket.on('connect', () => {
        resolve(true);
      });
      socket.on('close', () => {
        resolve(false);
      });
    });
    signal?.removeEventListener('abort', close);
    close();
    if (isAccepted) return true;
  }
  return false;
}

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

/**
 * Returns the options with which `net.connect` and `tls.connect` use {@link addressesOf}. With the `port` of the connection, late IPv6
 * addresses are awaited only if the host accepts no connection over IPv4.
 */
export function lookupOptions(signal?: AbortSignal, port?: number): LookupOptions {
  const suffices =
    port === undefined ? undefined : (ipv4: Addresses) => acceptsConnections(ipv4, port, signal);
  const lookup: LookupFunction = (host, options, callback) => {
    addressesOf(host, signal, suffices).then(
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

/** Opens a socket with `open`, and cancels the lookup of its host if the socket is closed before that has finished. See {@link lookupOptions} for `port`. */
export function withLookup<S extends NodeJS.EventEmitter>(
  open: (options: LookupOptions) => S,
  port?: number,
): S {
  const closed = new AbortController();
  return open(lookupOptions(closed.signal, port)).once('close', () => {
    closed.abort();
  });
}
