/** Decides whether a certificate is valid for a host name or an IP address. */
import { SocketAddress, isIP } from 'node:net';
import { NameKind, hex, latin1, lowerAscii, parseCertificate, type Certificate } from './x509.js';

const HOST_NAME = /^\w[\w-]*(\.\w[\w-]*)*\.?$/;

const namesOf = ({ names = [] }: Certificate, kind: number): Uint8Array[] =>
  names.filter(({ tag }) => tag === kind).map(({ content }) => content);

/** Returns the 4 or 16 bytes of an IP address that has no zone. */
function ipBytes(address: string): Buffer {
  if (isIP(address) === 4) return Buffer.from(address.split('.').map(Number));
  // The URL parser normalizes every notation of an IPv6 address, so that only `::` remains to be expanded.
  const [head = '', tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const words = (text: string): string[] => (text === '' ? [] : text.split(':'));
  const [before, after] = [words(head), words(tail ?? '')];
  const zeros = new Array<string>(8 - before.length - after.length).fill('0');
  const hex = [...before, ...zeros, ...after].map((word) => word.padStart(4, '0')).join('');
  return Buffer.from(hex, 'hex');
}

/** Returns an IPv4-mapped address as IPv4, because etcd's releases, which are built with Go 1.26, regard the two as equal. */
export function addressText(bytes: Uint8Array): string {
  const digits = hex(bytes);
  if (bytes.length === 4 || /^0{20}ffff/.test(digits)) return bytes.subarray(-4).join('.');
  return new SocketAddress({ family: 'ipv6', address: digits.replace(/.{4}(?=.)/g, '$&:') })
    .address;
}

/** Returns the host in the form of {@link addressText}, or undefined if it is a name. */
export function addressIn(host: string): string | undefined {
  const bare = host.replace(/^\[(.*)\]$/, '$1');
  return isIP(bare) === 0 ? undefined : addressText(ipBytes(bare.replace(/%.*/, '')));
}

/** Follows VerifyHostname of Go's crypto/x509: only alternative names count, and a wildcard is the whole first label. */
export function matchesHost(certificate: Certificate, host: string): boolean {
  const address = addressIn(host);
  if (address !== undefined)
    return namesOf(certificate, NameKind.ip).map(addressText).includes(address);
  const given = lowerAscii(host);
  const name = given.replace(/\.$/, '');
  if (name === '') return false;
  const matching = HOST_NAME.test(given) ? [given, name, name.replace(/^[^.]+\./, '*.')] : [given];
  return namesOf(certificate, NameKind.dns).some((each) =>
    matching.includes(lowerAscii(latin1(each))),
  );
}

/** Returns whether Go finds the host among the names of a DER-encoded certificate. A malformed certificate has no names. */
export function hasHostName(raw: Uint8Array, host: string): boolean {
  try {
    return matchesHost(parseCertificate(raw), host);
  } catch {
    return false;
  }
}

/** Returns the text of Go's HostnameError. */
export function mismatchText(certificate: Certificate, host: string): string {
  const isAddress = addressIn(host) !== undefined;
  const valid = isAddress
    ? namesOf(certificate, NameKind.ip).map(addressText)
    : namesOf(certificate, NameKind.dns).map((name) => latin1(name).replace(/[^ -~]/g, '?'));
  if (valid.length > 0) return `x509: certificate is valid for ${valid.join(', ')}, not ${host}`;
  return isAddress
    ? `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`
    : `x509: certificate is not valid for any names, but wanted to match ${host}`;
}
