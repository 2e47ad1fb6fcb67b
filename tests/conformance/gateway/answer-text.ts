/**
 * Converts an HTTP response to a normalized text by which two servers can be compared. JSON keys are sorted, and values
 * that differ between runs are replaced.
 */

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: string;
}

const VOLATILE = new Set([
  ...['raft_term', 'raftTerm', 'raftIndex', 'raftAppliedIndex', 'dbSize', 'dbSizeInUse'],
  ...['hash', 'token', 'remaining_bytes'],
]);

/** Recognizes an ID that the server generated. No number in the test's requests has that many digits. */
const isChosen = (text: string): boolean => /^-?\d{17,}$/.test(text);

function plain(key: string, value: unknown): unknown {
  if (VOLATILE.has(key)) return 'some';
  // Round up the remaining time of a lease, which depends on timing.
  if (key === 'TTL' && Number(value) > 0) return String(Math.ceil(Number(value) / 1000) * 1000);
  if (typeof value === 'string') {
    if (isChosen(value)) return 'chosen';
    // After `proto:`, Go's protobuf library writes either a normal or a non-breaking space, depending on the build.
    return value.length > 1000 ? 'long' : value.replace('proto:\u00a0', 'proto: ');
  }
  if (Array.isArray(value)) {
    const items = value.map((item) => plain('', item));
    // Sort the members, because the server orders them by their generated IDs.
    return key === 'members' ? items.map((item) => JSON.stringify(item)).sort() : items;
  }
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([name, item]) => [name, plain(name, item)]));
}

function lineText(line: string): string {
  try {
    return JSON.stringify(plain('', JSON.parse(line)));
  } catch {
    return line;
  }
}

const ANY_ORIGIN: Readonly<Record<string, string>> = {
  'access-control-allow-headers': 'accept, content-type, authorization',
  'access-control-allow-methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'access-control-allow-origin': '*',
};

/** Summarizes the relevant response headers, with abbreviations for those that most responses have. */
function headerWords({ headers }: HttpAnswer): readonly string[] {
  const words: string[] = [];
  if (headers['content-type'] === 'application/json') words.push('json');
  else if (headers['content-type'] !== undefined)
    words.push(`type=${String(headers['content-type'])}`);
  if (headers['grpc-metadata-content-type'] === 'application/grpc') words.push('grpc');
  if (Object.entries(ANY_ORIGIN).some(([name, value]) => headers[name] !== value))
    words.push('no-cors');
  for (const name of ['allow', 'location', 'www-authenticate']) {
    if (headers[name] !== undefined) words.push(`${name}=${String(headers[name])}`);
  }
  return words;
}

export function answerText(answer: HttpAnswer): string {
  const body = answer.body.split('\n').map(lineText).join('\n').trim();
  return [[answer.status, ...headerWords(answer)].join(' '), body].join('\n').trim();
}
