/**
 * Sorts the connections that arrive before a listener serves clients. Probes get a response. All other clients must not get a single byte:
 * some gRPC libraries count a connection as usable once its TLS handshake is complete, and would then stop trying the other members.
 */
import { protocolOf } from './sniff.js';

/** A `handshake` is a TLS connection that may turn out to be a probe. */
export type EarlyArrival = 'probe' | 'handshake' | 'client';

const PROBE = /^GET \/(livez|readyz|health|metrics|_kv\/waiting)[ /?]/;
/** Enough for the method and the longest of these paths. */
const PROBE_BYTES_MAX = 20;
const RECORD_HEAD_BYTES = 5;
/** The offset of the session ID in a ClientHello: after the type, the length, the version and the random bytes (RFC 8446 §4.1.2). */
const SESSION_ID_AT = 4 + 2 + 32;
const ALPN_EXTENSION = 16;

/** Returns undefined if more bytes are needed. */
export function earlyArrivalOf(first: Buffer): EarlyArrival | undefined {
  const protocol = protocolOf(first);
  if (protocol === undefined) return undefined;
  if (protocol === 'http1') {
    const start = first.toString('latin1', 0, PROBE_BYTES_MAX);
    if (PROBE.test(start)) return 'probe';
    return start.length < PROBE_BYTES_MAX && !start.includes('\n') ? undefined : 'client';
  }
  if (protocol !== 'tls') return 'client';
  if (first.length < RECORD_HEAD_BYTES) return undefined;
  const end = RECORD_HEAD_BYTES + first.readUInt16BE(3);
  if (first.length < end) return undefined;
  return maySpeakHttp1(first.subarray(RECORD_HEAD_BYTES, end)) ? 'handshake' : 'client';
}

/** gRPC libraries offer only HTTP/2 through ALPN. Probes offer HTTP/1.1, or nothing. */
function maySpeakHttp1(hello: Buffer): boolean {
  try {
    let at = SESSION_ID_AT;
    // Skip the session ID, the cipher suites, the compression methods and the length of the extensions.
    at += 1 + hello.readUInt8(at);
    at += 2 + hello.readUInt16BE(at);
    at += 1 + hello.readUInt8(at) + 2;
    while (at < hello.length) {
      const end = at + 4 + hello.readUInt16BE(at + 2);
      if (hello.readUInt16BE(at) === ALPN_EXTENSION) {
        return hello.subarray(at, end).includes('http/1.1');
      }
      at = end;
    }
    // If the lengths lead beyond the record, the ClientHello continues in another one, and its ALPN extension may be there.
    return at === hello.length;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
