/**
 * The format of `kvctl export` and `kvutl snapshot dump`: a header line, a line for each key, and an end line. The end line is written
 * last, so its absence shows that an export was cut off. A file that was written by hand needs neither of the two.
 */
import {
  bytesMember,
  contentMembers,
  forEachLine,
  LineError,
  lineOf,
  parseLine,
  readBytes,
  readContent,
} from './json-lines.js';
import { PLAN_FORMAT } from './plan-format.js';
import type { Bytes, Content } from './store.js';

const FORMAT = 'kv-export/1';
const MEMBERS: readonly string[] = ['key', 'key_base64', 'value', 'value_base64', 'lease'];
const WRITE_BYTES = 64 * 1024;

/** Writes an export through `write`, in pieces of bounded size. If `pairs` fails, no end line is written. */
export async function writeExport(
  prefix: Bytes,
  revision: bigint,
  pairs: AsyncIterable<Content & { readonly key: Bytes }>,
  write: (bytes: Bytes) => void,
): Promise<void> {
  const header = { format: FORMAT, ...bytesMember('prefix', prefix), revision: String(revision) };
  let pending = lineOf(header);
  for await (const pair of pairs) {
    pending += lineOf({ ...bytesMember('key', pair.key), ...contentMembers(pair) });
    if (pending.length < WRITE_BYTES) continue;
    write(pending);
    pending = '';
  }
  write(pending + lineOf({ end: true }));
}

/** Reads one export, or several in a row. Throws `LineError`. */
export function readExport(lines: Iterable<Bytes>): Map<Bytes, Content> {
  const contents = new Map<Bytes, Content>();
  const count = { headers: 0, ends: 0 };
  forEachLine(lines, (line) => {
    const record = parseLine(line);
    if ('format' in record) {
      if (record['format'] === PLAN_FORMAT)
        throw new LineError('it is a saved plan, not an export. Give it to --resume');
      if (record['format'] !== FORMAT) throw new LineError(`the format is not ${FORMAT}`);
      if (count.headers++ > count.ends) throw new LineError('the export before it was cut off');
    } else if (record['end'] === true) {
      if (++count.ends > count.headers) throw new LineError('it ends an export that has no header');
    } else {
      if (Object.keys(record).some((name) => !MEMBERS.includes(name))) {
        throw new LineError(`it has a member other than ${MEMBERS.join(', ')}`);
      }
      const key = readBytes(record, 'key');
      if (key === '') throw new LineError('the key is empty');
      if (contents.has(key)) throw new LineError('an earlier line has the same key');
      contents.set(key, readContent(record));
    }
  });
  if (count.headers > count.ends) throw new LineError('the export was cut off: it has no end line');
  if (count.headers + contents.size === 0) throw new LineError('the input is empty');
  return contents;
}
