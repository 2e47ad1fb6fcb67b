/** Searches the keys that the user may read. The store has an index only for prefixes, so any other match needs a scan. */
import { ALL_KEYS, scan, spanOfPrefix, type Bytes, type Pair } from '@kv/ctl/browser';
import { countKeys, pagerOf } from './reads.js';
import type { Session } from './session.js';

const REPORT_EVERY_KEYS = 4096;

export interface Found {
  readonly keys: readonly Bytes[];
  readonly scanned: number;
  readonly total: number;
  /** `full` means that the search has stopped at the wanted number of keys, and that there are more. */
  readonly state: 'searching' | 'full' | 'complete';
}

export interface Search {
  readonly text: Bytes;
  readonly inValues: boolean;
  readonly wanted: number;
}

/** Reports the keys that start with the text, and then those that contain it in any case of its ASCII letters. */
export async function search(
  session: Session,
  { text, inValues, wanted }: Search,
  report: (found: Found) => void,
  signal: AbortSignal,
): Promise<void> {
  const pattern = patternOf(text);
  const matches = ({ key, value }: Pair): boolean =>
    !key.startsWith(text) && (pattern.test(key) || pattern.test(value));
  const total = await countKeys(session, ALL_KEYS, signal);
  const keys: Bytes[] = [];
  let scanned = 0;
  const reportAs = (state: Found['state']): void => {
    report({ keys: keys.slice(0, wanted), scanned, total, state });
  };
  for (const isScan of [false, true]) {
    for (const span of session.readable(isScan ? ALL_KEYS : spanOfPrefix(text))) {
      for await (const pair of scan(pagerOf(session, signal), span, 0n, !(isScan && inValues))) {
        if (isScan && ++scanned % REPORT_EVERY_KEYS === 0) reportAs('searching');
        if ((!isScan || matches(pair)) && keys.push(pair.key) > wanted) {
          reportAs('full');
          return;
        }
      }
    }
    reportAs(isScan ? 'complete' : 'searching');
  }
}

/** The flag `i` would also fold bytes above 127, as if they were Latin-1. */
export function patternOf(text: Bytes): RegExp {
  return new RegExp(
    text.replace(/[^]/g, (byte) =>
      /[a-z]/i.test(byte)
        ? `[${byte.toLowerCase()}${byte.toUpperCase()}]`
        : `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`,
    ),
  );
}
