/**
 * Reads a certificate revocation list (RFC 5280 §5.1). Like etcd, it uses only the serial numbers
 * (client/pkg/transport/listener_tls.go).
 */
import { readDer, Tag, type DerValue } from '@kv/rpc';

/**
 * Normalizes a serial number to lower-case hex with an even number of digits and no leading zero bytes. Go prints it in
 * the same way, except that it does not pad to an even length.
 */
export function serialText(hex: string): string {
  const even = hex.length % 2 === 0 ? hex : `0${hex}`;
  return even.toLowerCase().replace(/^(?:00)+/, '');
}

const isTime = ({ tag }: DerValue): boolean => tag === Tag.utcTime || tag === Tag.generalizedTime;

/**
 * Returns the serial numbers in a DER-encoded revocation list, or undefined if the bytes are not such a list. As in
 * etcd, neither the signature nor the expiry date is checked. A signature would add nothing, because anyone who can
 * write the file can also disable the revocations.
 */
export function readRevocationList(bytes: Uint8Array): ReadonlySet<string> | undefined {
  const list = readDer(bytes);
  const outer = list?.length === 1 && list[0]?.tag === Tag.sequence ? list[0] : undefined;
  const parts = outer && readDer(outer.content);
  if (parts?.length !== 3 || parts[0]?.tag !== Tag.sequence) return undefined;
  const body = readDer(parts[0].content);
  if (body === undefined) return undefined;
  const thisUpdate = body.findIndex(isTime);
  if (thisUpdate < 2) return undefined;
  // The field nextUpdate is optional, and the list of entries is omitted if it is empty.
  const entries = body.slice(thisUpdate + 1).find((value) => !isTime(value));
  if (entries?.tag !== Tag.sequence) return new Set();
  const revoked = readDer(entries.content);
  if (revoked === undefined) return undefined;
  const serials = new Set<string>();
  for (const entry of revoked) {
    const serial = readDer(entry.content)?.[0];
    if (serial?.tag !== Tag.integer) return undefined;
    serials.add(serialText(Buffer.from(serial.content).toString('hex')));
  }
  return serials;
}
