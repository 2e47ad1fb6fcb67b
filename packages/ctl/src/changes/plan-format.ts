/**
 * The format of a saved plan: a header line, a line for each step with its old and new content, and then a line for each batch that is
 * settled. Those last lines keep a resumed run from writing a key again that another client has deleted since the first run wrote it.
 */
import type { GoneLeasePolicy } from './apply.js';
import {
  asRecord,
  bytesMember,
  contentMembers,
  forEachLine,
  LineError,
  lineOf,
  parseLine,
  readBytes,
  readContent,
  type JsonRecord,
} from './json-lines.js';
import { KUBERNETES_PREFIX } from './kubernetes.js';
import type { Bytes, Content, Step } from './store.js';

export const PLAN_FORMAT = 'kv-plan/1';

export interface SavedPlan {
  readonly clusterId: bigint;
  /** The revision at which the guards were read. */
  readonly revision: bigint;
  readonly policy: GoneLeasePolicy;
  /** Absent in the plans of older releases, which means the default. */
  readonly kubernetesPrefix?: Bytes;
  /** In the order in which they are written. */
  readonly steps: readonly Step[];
}

/** A plan as it is read from its file. `steps` has only those that are not known to be made. */
export interface ResumedPlan extends SavedPlan {
  /** Every step of the file, in its order. */
  readonly allSteps: readonly Step[];
}

export function* planLines(plan: SavedPlan): Generator<Bytes> {
  const { clusterId, revision, policy, kubernetesPrefix = KUBERNETES_PREFIX, steps } = plan;
  const kubernetes = bytesMember('kubernetes_prefix', kubernetesPrefix);
  const ids = { cluster: String(clusterId), revision: String(revision) };
  yield lineOf({
    format: PLAN_FORMAT,
    ...ids,
    gone_leases: policy,
    ...kubernetes,
    steps: steps.length,
  });
  for (const { key, guard, before, after } of steps) {
    yield lineOf({
      ...bytesMember('key', key),
      mod_revision: String(guard),
      before: before && contentMembers(before),
      after: after && contentMembers(after),
    });
  }
}

/**
 * Records that the steps from the first to the last of `settled` were made, except for `left`. The line starts with a newline, which ends
 * a line that a crash has torn.
 */
export function progressLine(settled: readonly Step[], left: readonly Step[]): Bytes {
  const keys = (steps: readonly (Step | undefined)[]): string[] =>
    steps.map((step) => btoa(step?.key ?? ''));
  return `\n${lineOf({ settled: keys([settled[0], settled.at(-1)]), left: keys(left) })}`;
}

function integer(record: JsonRecord, name: string): bigint {
  const text = record[name];
  if (typeof text === 'string' && /^\d{1,20}$/.test(text)) return BigInt(text);
  throw new LineError(`"${name}" must be a string of digits`);
}

const optionalContent = (value: unknown): Content | undefined =>
  value === undefined ? undefined : readContent(asRecord(value));

/** Returns the plan with the steps that are not known to be made. Throws `LineError`. */
export function readPlan(lines: Iterable<Bytes>): ResumedPlan {
  let header: JsonRecord | undefined;
  const steps: Step[] = [];
  const positions = new Map<unknown, number>();
  const made = new Set<number>();
  forEachLine(lines, (line) => {
    if (header === undefined) {
      header = parseLine(line);
      if (header['format'] !== PLAN_FORMAT) throw new LineError(`the format is not ${PLAN_FORMAT}`);
    } else if (steps.length !== header['steps']) {
      const record = parseLine(line);
      const key = readBytes(record, 'key');
      positions.set(btoa(key), steps.length);
      const [before, after] = [record['before'], record['after']].map(optionalContent);
      steps.push({ key, guard: integer(record, 'mod_revision'), before, after });
    } else if (line.trimEnd().endsWith('}')) {
      const { settled, left } = parseLine(line);
      if (!Array.isArray(settled) || !Array.isArray(left)) throw new LineError('it is damaged');
      const [first = 0, last = -1] = settled.map((key) => positions.get(key));
      const open = new Set(left.map((key) => positions.get(key)));
      for (let at = first; at <= last; at++) if (!open.has(at)) made.add(at);
    }
  });
  if (header?.['steps'] !== steps.length) {
    throw new LineError(
      'the plan was cut off while it was saved: delete it, and run the first command again',
    );
  }
  const policy = header['gone_leases'];
  const hasPrefix = 'kubernetes_prefix' in header || 'kubernetes_prefix_base64' in header;
  return {
    ...(hasPrefix && { kubernetesPrefix: readBytes(header, 'kubernetes_prefix') }),
    clusterId: integer(header, 'cluster'),
    revision: integer(header, 'revision'),
    policy: policy === 'skip' || policy === 'detach' ? policy : 'fail',
    steps: steps.filter((_, at) => !made.has(at)),
    allSteps: steps,
  };
}
