/** Reads the output of `etcdctl get -w json` and of `consul kv export`, and tells them from our own exports. */
import { readExport } from './export-format.js';
import {
  asRecord,
  forEachLine,
  LineError,
  parseJson,
  readBytes,
  type JsonRecord,
} from './json-lines.js';
import type { Bytes, Content } from './store.js';

/** Reads any of the three formats. `note` receives a sentence about what cannot be imported. Throws `LineError`. */
export function readImport(
  lines: Iterable<Bytes>,
  note: (text: string) => void,
): Map<Bytes, Content> {
  const rest = lines[Symbol.iterator]();
  const start: Bytes[] = [];
  for (let next = rest.next(); next.done !== true; next = rest.next()) {
    start.push(next.value);
    if (next.value.trim() !== '') break;
  }
  function* all(): Generator<Bytes> {
    yield* start;
    yield* { [Symbol.iterator]: () => rest };
  }
  const first = start.at(-1)?.trim() ?? '';
  const contents = new Map<Bytes, Content>();
  if (first.startsWith('[')) addConsulExport(contents, [...all()].join('\n'), note);
  else if (first === '{') addResponse(contents, [...all()].join('\n'));
  else if (/^\{\s*"(header|kvs)"/.test(first)) {
    forEachLine(all(), (line) => {
      addResponse(contents, line);
    });
  } else return readExport(all());
  return contents;
}

function addResponse(contents: Map<Bytes, Content>, text: Bytes): void {
  // A lease has 64 bits, which a JSON number would round. Keys and values are base64, so the pattern cannot occur within them.
  const {
    header,
    kvs = [],
    more,
    count = 0,
  } = asRecord(parseJson(text.replace(/("lease"\s*:\s*)(-?\d+)/g, '$1"$2"')));
  if (!Array.isArray(kvs) || (header === undefined && kvs.length === 0)) {
    throw new LineError(
      'it is neither one JSON object per line, nor the output of `etcdctl get -w json`',
    );
  }
  if (more === true || Number(count) > kvs.length) {
    const share =
      Number(count) > kvs.length ? `: it has ${kvs.length} of ${Number(count)} keys` : '';
    throw new LineError(
      kvs.length === 0
        ? 'it has a count but no keys, like the output of `etcdctl get --count-only`'
        : `the response is incomplete${share}. Run \`etcdctl get\` again without --limit or a filter`,
    );
  }
  // etcdctl leaves out an empty value, so the output of --keys-only would empty every key.
  if (kvs.length > 0 && kvs.every((entry) => asRecord(entry)['value'] === undefined)) {
    throw new LineError('it has no values, like the output of `etcdctl get --keys-only`');
  }
  addEntries(contents, kvs, (entry) => {
    const { lease = '0' } = entry;
    if (typeof lease !== 'string' || !/^-?\d{1,19}$/.test(lease)) {
      throw new LineError('"lease" must be a decimal number');
    }
    const content = { value: base64Of(entry, 'value'), lease: BigInt.asIntN(64, BigInt(lease)) };
    return [base64Of(entry, 'key'), content];
  });
}

function addConsulExport(
  contents: Map<Bytes, Content>,
  text: Bytes,
  note: (text: string) => void,
): void {
  // The text begins with a bracket, so it is an array if it is JSON at all.
  const entries = parseJson(text) as readonly unknown[];
  let flagged = 0;
  addEntries(contents, entries, (entry) => {
    // Other arrays of keys and values have plain text in "value", some of which would pass for base64.
    if (typeof entry['flags'] !== 'number' || !('value' in entry)) {
      throw new LineError(
        'the input is a JSON array, but an export has one object on each line. If you have turned it into an array, `jq -c ".[]"` turns it back. Only `consul kv export` is read as an array, and its entries have "flags" and "value"',
      );
    }
    if (entry['flags'] !== 0) flagged++;
    return [readBytes(entry, 'key'), { value: base64Of(entry, 'value'), lease: 0n }];
  });
  if (flagged > 0) note(`Consul's flags are not imported. Keys that have some: ${flagged}.`);
}

function addEntries(
  contents: Map<Bytes, Content>,
  entries: readonly unknown[],
  read: (entry: JsonRecord) => readonly [Bytes, Content],
): void {
  for (const [at, entry] of entries.entries()) {
    try {
      const [key, content] = read(asRecord(entry));
      if (key === '') throw new LineError('the key is empty');
      if (contents.has(key)) throw new LineError('an earlier entry has the same key');
      contents.set(key, content);
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      throw new LineError(`entry ${at + 1}: ${error.message}`);
    }
  }
}

/** Both programs write an empty value as null, or not at all. */
function base64Of(entry: JsonRecord, name: string): Bytes {
  const text = entry[name] ?? '';
  try {
    if (typeof text === 'string') return atob(text);
  } catch {
    // It gets the same message as a member of another type.
  }
  throw new LineError(`"${name}" is not base64`);
}
