/**
 * Reads and writes PEM (RFC 7468). The reader accepts the blocks that Go's `encoding/pem` does, so that a file grants the same trust here
 * as in etcd. In particular, BEGIN and END must start their lines, which lets an operator comment a block out.
 */

export interface PemBlock {
  /** The label, such as `CERTIFICATE`. */
  readonly type: string;
  /** The number of the BEGIN line, starting at 1. */
  readonly line: number;
  readonly hasHeaders: boolean;
  readonly bytes: Uint8Array;
}

/** A block without its END line, or with invalid base64. */
export interface DamagedPemBlock extends Pick<PemBlock, 'type' | 'line'> {
  readonly bytes?: undefined;
}

const BEGIN = '-----BEGIN ';

/** Go does not skip a byte-order mark. OpenSSL does, and editors on Windows write one. */
const trimmed = (line: string): string => line.replace(/^\uFEFF|[ \t]*\r?$/g, '');

/** `lines` reach from one BEGIN line to the next. */
function blockOf(
  [first = '', ...lines]: readonly string[],
  line: number,
): PemBlock | DamagedPemBlock {
  const type = first.slice(BEGIN.length).replace(/-----$/, '');
  const end = lines.indexOf(`-----END ${type}-----`);
  if (!first.endsWith('-----') || end < 0) return { type, line };
  const headers = lines.findIndex((each) => !each.includes(':'));
  const base64 = lines
    .slice(headers, end)
    .join('')
    .replace(/[ \t\r]/g, '');
  // Node's decoder would ignore other characters, such as the # of a comment.
  const isValid = base64.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(base64);
  if (!isValid || (headers > 0 && headers === end)) return { type, line };
  return { type, line, hasHeaders: headers > 0, bytes: Buffer.from(base64, 'base64') };
}

/** Returns the damaged blocks too, for a caller that must not take a half-written file for a shorter one. */
export function scanPem(pem: string | Uint8Array): readonly (PemBlock | DamagedPemBlock)[] {
  const text = typeof pem === 'string' ? pem : Buffer.from(pem).toString();
  const lines = text.split('\n').map(trimmed);
  const begins = [...lines.keys()].filter((at) => lines[at]?.startsWith(BEGIN));
  return begins.map((at, nth) => blockOf(lines.slice(at, begins[nth + 1]), at + 1));
}

/** Returns the intact blocks, and skips everything else. */
export const readPem = (pem: string | Uint8Array): readonly PemBlock[] =>
  scanPem(pem).filter((block) => block.bytes !== undefined);

/** Besides the standard label, this accepts the two of OpenSSL. */
export const isCertificateBlock = ({ type }: Pick<PemBlock, 'type'>): boolean =>
  /^(?:TRUSTED |X509 )?CERTIFICATE$/.test(type);

export function pemOf(label: string, bytes: Uint8Array): string {
  const lines = Buffer.from(bytes)
    .toString('base64')
    .replaceAll(/(.{64})(?=.)/g, '$1\n');
  return `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`;
}
