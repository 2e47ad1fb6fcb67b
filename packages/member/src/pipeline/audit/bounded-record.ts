/**
 * Builds an audit record of bounded size. The bound is needed because any client can cause a record by sending a
 * request that is refused, and the client chooses the keys and names in it.
 */
import { bufferOver } from '@kv/base';
import { keyToBytes, type Key, type KeyRange } from '@kv/mvcc';
import type { AuditedKey, AuditedKeys, AuditRecord } from '../../ports/audit.js';
import type { AuditSubjects } from './audit-rule.js';

/**
 * The limits for the record of a successful call and of a failed call. `textBytesMax` limits each key, name and
 * outcome; `keysBytesMax` limits the whole list of keys. Both count bytes of JSON.
 */
const SUCCESS_LIMITS = { textBytesMax: 1024, keysBytesMax: 32 * 1024 };
const FAILURE_LIMITS = { textBytesMax: 256, keysBytesMax: 1024 };

export function boundedRecord(
  { user, address, method, revision, outcome }: Omit<AuditRecord, 'keys' | 'names'>,
  { ranges, names }: AuditSubjects,
): AuditRecord {
  const { textBytesMax, keysBytesMax } = outcome === 'ok' ? SUCCESS_LIMITS : FAILURE_LIMITS;
  const cutter = new Cutter(textBytesMax);
  const keys: AuditedKeys[] = [];
  let keysBytes = 0;
  for (const range of ranges) {
    const shown = cutter.range(range);
    keysBytes += jsonBytes(shown) + 1;
    if (keysBytes > keysBytesMax) break;
    keys.push(shown);
  }
  const record = {
    user: user === undefined ? undefined : cutter.text(user),
    address,
    method,
    keys,
    names: names.map((name) => cutter.text(name)),
    revision,
    outcome: cutter.text(outcome),
  };
  return cutter.hasCut || keysBytes > keysBytesMax ? { ...record, truncated: true } : record;
}

const jsonBytes = (value: AuditedKeys): number => Buffer.byteLength(JSON.stringify(value));

class Cutter {
  hasCut = false;
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  text(whole: string): string {
    return this.#cut(whole.length, (length) => whole.slice(0, length));
  }

  range(range: KeyRange): AuditedKeys {
    switch (range.type) {
      case 'single':
        return this.#key(range.key);
      case 'range':
        return { from: this.#key(range.start), to: this.#key(range.end) };
      case 'from':
        return { from: this.#key(range.start) };
      case 'all':
        return { from: '' };
    }
  }

  #key(key: Key): AuditedKey {
    return this.#cut(key.length, (length) => {
      const bytes = bufferOver(keyToBytes(key.slice(0, length) as Key));
      const text = bytes.toString('utf8');
      return Buffer.from(text).equals(bytes) ? text : { base64: bytes.toString('base64') };
    });
  }

  /**
   * Returns a prefix of a value whose JSON fits the limit. Escapes can make JSON six times as long as the text, so the
   * prefix is halved until it fits.
   */
  #cut<Shown extends AuditedKey>(wholeLength: number, prefix: (length: number) => Shown): Shown {
    const quotesBytes = 2;
    for (let length = Math.min(wholeLength, this.#bytesMax); ; length >>= 1) {
      const shown = prefix(length);
      if (jsonBytes(shown) > this.#bytesMax + quotesBytes) continue;
      this.hasCut ||= length < wholeLength;
      return shown;
    }
  }
}
