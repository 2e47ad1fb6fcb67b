/**
 * The cluster IPs and node ports of Services. The API server allocates them only when it creates or updates a Service itself, so a restored
 * Service must have its old ones, and they must still be free.
 */
import { labelOf, unreadable, withFields, type KubeObject, type State } from './objects.js';
import { SERVICES } from './paths.js';

/** The bitmaps in which the API server records node ports, and before Kubernetes 1.33 also cluster IPs. */
export const ALLOCATION_PATHS: readonly string[] = [
  'ranges/servicenodeports',
  'ranges/serviceips',
  'ranges/secondaryserviceips',
];

/** The API server uses no more addresses of a range than this for a bitmap of IPv6 addresses. */
const IPV6_BITMAP_BITS = 65_536n;

export function clusterIpsOf({ body }: KubeObject): readonly string[] {
  const { clusterIP = '', clusterIPs = [] } = body?.spec ?? {};
  return [...new Set([clusterIP, ...clusterIPs])].filter((ip) => ip !== '' && ip !== 'None');
}

function nodePortsOf({ body }: KubeObject): readonly number[] {
  const { ports = [], healthCheckNodePort = 0 } = body?.spec ?? {};
  return [...ports.map(({ nodePort = 0 }) => nodePort), healthCheckNodePort].filter(
    (port) => port > 0,
  );
}

const addressesOf = (service: KubeObject): readonly string[] => [
  ...clusterIpsOf(service).map((ip) => `cluster IP ${ip}`),
  ...nodePortsOf(service).map((port) => `node port ${port}`),
];

/** Returns who holds each address now. */
export function heldAddresses(present: State): ReadonlyMap<string, string> {
  const held = new Map<string, string>();
  for (const object of present.values()) {
    if (object.resource === SERVICES) {
      if (object.body === undefined) throw unreadable(object);
      for (const address of addressesOf(object)) held.set(address, holderOf(object));
    } else if (object.resource === 'ipaddresses') {
      // An IPAddress exists before its Service does, while the API server is creating that.
      const parent = object.body?.spec?.parentRef;
      const address = `cluster IP ${object.name}`;
      if (parent !== undefined && !held.has(address)) held.set(address, holderOf(parent));
    }
  }
  return held;
}

const holderOf = (service: { namespace?: string | undefined; name?: string }): string =>
  labelOf({ kind: 'Service', name: `${service.namespace ?? ''}/${service.name ?? ''}` });

/** Returns why the Service cannot have its old addresses, if it cannot. */
export function addressConflict(
  service: KubeObject,
  held: ReadonlyMap<string, string>,
): string | undefined {
  for (const address of addressesOf(service)) {
    const holder = held.get(address);
    if (holder === undefined || holder === holderOf(service)) continue;
    return `its ${address} now belongs to ${holder}. Create it again with kubectl, from a manifest without the fields clusterIP, clusterIPs, nodePort and healthCheckNodePort, so that it gets free addresses`;
  }
  return undefined;
}

/**
 * Returns the bitmap's new value with the addresses of these Services marked, or undefined if it needs no change. The API server would mark
 * them in its next repair, but could give them to another Service in the three minutes until then. IPAddress objects need no such step,
 * because it creates those as soon as it sees a Service.
 */
export function withAllocations(
  bitmap: KubeObject,
  services: readonly KubeObject[],
): string | undefined {
  const { range = '', data = '' } = bitmap.body ?? {};
  const before = BigInt(`0x0${Buffer.from(data, 'base64').toString('hex')}`);
  let bits = before;
  for (const service of services) {
    for (const offset of offsetsIn(range, service)) bits |= 1n << offset;
  }
  if (bits === before) return undefined;
  const digits = bits.toString(16);
  const bytes = Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, 'hex');
  return withFields(bitmap.value, [[['data'], bytes.toString('base64')]]);
}

/** `range` is either `30000-32767` or a CIDR, in which bit 0 stands for the address after the network's own. */
function offsetsIn(range: string, service: KubeObject): readonly bigint[] {
  const [, low, high] = /^(\d+)-(\d+)$/.exec(range) ?? [];
  if (low !== undefined) {
    return nodePortsOf(service)
      .filter((port) => port >= Number(low) && port <= Number(high))
      .map((port) => BigInt(port - Number(low)));
  }
  const [network = '', length] = range.split('/');
  if (length === undefined) return [];
  const isV6 = network.includes(':');
  const size = 1n << BigInt((isV6 ? 128 : 32) - Number(length));
  const usable = isV6 ? (size < IPV6_BITMAP_BITS ? size : IPV6_BITMAP_BITS) - 1n : size - 2n;
  return clusterIpsOf(service)
    .filter((ip) => ip.includes(':') === isV6)
    .map((ip) => numberOf(ip) - numberOf(network) - 1n)
    .filter((offset) => offset >= 0n && offset < usable);
}

function numberOf(ip: string): bigint {
  if (!ip.includes(':')) return ip.split('.').reduce((sum, part) => (sum << 8n) + BigInt(part), 0n);
  const [head = [], tail = []] = ip.split('::').map((half) => half.split(':').filter(Boolean));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  return [...head, ...zeros, ...tail].reduce((sum, part) => (sum << 16n) + BigInt(`0x${part}`), 0n);
}
