/**
 * Checks the option objects of calls and recipes against the options that each of them takes.
 *
 * A write refuses every name that it does not know, because any of them may be a condition or an expiry without which it must not happen. A read
 * refuses misspellings and the names of other clients, and otherwise warns once: TypeScript lets a program pass a wider object, such as a request context.
 */
import { isBytes } from '@kv/wire';
import { checkChoice, checkName, checkRecord, isMisspelling, wrongArgument } from './arguments.js';
import { refuseForeignNames } from './foreign-names.js';
import { refuseIdempotencyKey } from './metadata.js';
import { checkTimeout } from './options.js';
import { platform } from './platform.js';
import { refuseIgnoredProtection } from './protections.js';
import type { CallSettings } from './settings.js';

type Check = (name: string, value: unknown) => unknown;

function must(expected: string, holds: (value: unknown) => boolean): Check {
  return (name, value) => {
    if (!holds(value)) throw wrongArgument(name, expected, value);
  };
}

function oneOf(...choices: readonly string[]): Check {
  return (name, value) => checkChoice(name, value, choices);
}

function isSignal(value: unknown): boolean {
  // Not `instanceof`: test environments such as jsdom have an AbortSignal of their own.
  return typeof (value as Partial<AbortSignal> | undefined)?.addEventListener === 'function';
}

function isHeldLease(value: unknown): boolean {
  const { id, signal } = value as { readonly id?: unknown; readonly signal?: unknown };
  return typeof id === 'bigint' && isSignal(signal);
}

/** Recipes need to learn when a lease is lost, so an id or the result of `lease.grant` is not enough. */
export function checkHeldLease(name: string, value: unknown): void {
  if (typeof value === 'object' && value !== null && isHeldLease(value)) return;
  throw wrongArgument(name, 'a session from `await client.lease.session(ttlSeconds)`', value);
}

const flag = must('true or false', (value) => typeof value === 'boolean');
const text = must('a string', (value) => typeof value === 'string');
const callback = must('a function', (value) => typeof value === 'function');
const list = must('an array', Array.isArray);
const bytes = must(
  'a string or Uint8Array',
  (value) => typeof value === 'string' || isBytes(value),
);
const whole = must(
  'a whole number from 0 to 2^53-1',
  (value) => Number.isSafeInteger(value) && (value as number) >= 0,
);
const seconds = must(
  'a whole number above 0',
  (value) => Number.isSafeInteger(value) && (value as number) > 0,
);
const bound = must('above 0', (value) => typeof value === 'number' && value > 0);
const number = must('a number from 0 on', (value) => typeof value === 'number' && value >= 0);
/** For options that the method checks itself. */
const unchecked: Check = () => undefined;

const stoppable = { signal: must('an AbortSignal', isSignal) };
const wait = { ...stoppable, timeoutMs: checkTimeout };
const call = { ...wait, endpoint: text, metadata: list };
const expiry = { ttlSeconds: seconds, ttl: seconds };
const revisionFilters = {
  minModRevision: whole,
  maxModRevision: whole,
  minCreateRevision: whole,
  maxCreateRevision: whole,
};
const get = {
  ...call,
  ...revisionFilters,
  revision: whole,
  limit: whole,
  serializable: flag,
  keysOnly: flag,
  order: oneOf('ascending', 'descending'),
  sortBy: oneOf('key', 'version', 'createRevision', 'modRevision', 'value'),
};
const put = {
  ...call,
  ...expiry,
  lease: unchecked,
  prevKv: flag,
  ignoreValue: flag,
  ignoreLease: flag,
};
const listThenWatch = {
  ...stoppable,
  prevKv: flag,
  only: oneOf('put', 'delete'),
  progressNotify: flag,
  requireLeader: flag,
  onCompacted: oneOf('throw', 'relist'),
  onResumed: callback,
};
const timing = { delaySeconds: number, runAt: unchecked };
const delayRule = must(
  'a number of seconds or a function',
  (value) =>
    typeof value === 'function' || (typeof value === 'number' && value >= 0 && value < 1e12),
);
const claim = { attemptsMax: bound, retryDelaySeconds: delayRule, value: bytes };
const acquire = { ...wait, ...expiry, lease: checkHeldLease };

/** The kind of call that an option object belongs to. */
export type OptionsKind =
  | 'read'
  | 'write'
  | 'wait'
  | 'stream'
  | 'get'
  | 'getMany'
  | 'list'
  | 'counter.add'
  | 'range'
  | 'put'
  | 'update'
  | 'delete'
  | 'stm'
  | 'compact'
  | 'watch'
  | 'listThenWatch'
  | 'cache'
  | 'lease.grant'
  | 'lease.session'
  | 'lease.find'
  | 'cluster.members'
  | 'cluster.add'
  | 'snapshot'
  | 'acquire'
  | 'lock'
  | 'barrier.hold'
  | 'queue.add'
  | 'queue.addMany'
  | 'queue.replace'
  | 'queue.list'
  | 'queue.take'
  | 'queue.work'
  | 'queue.settleAll'
  | 'job.done'
  | 'job.retry'
  | 'job.postpone'
  | 'worker.close'
  | 'queue.schedule'
  | 'register'
  | 'publish'
  | 'subscribe';

const shapes: Readonly<Record<OptionsKind, Readonly<Record<string, Check>>>> = {
  read: call,
  write: call,
  wait,
  stream: stoppable,
  get,
  getMany: { ...call, revision: whole, serializable: flag, keysOnly: flag },
  list: { ...call, revision: whole, serializable: flag, depth: unchecked },
  'counter.add': { ...wait, ttlSeconds: seconds },
  range: { ...get, pageCountMax: number, pageBytes: number, stream: flag },
  put,
  update: { ...put, attemptsMax: number },
  delete: { ...call, prevKv: flag },
  stm: {
    ...call,
    isolation: oneOf('serializableSnapshot', 'serializable', 'repeatableReads', 'readCommitted'),
    prefetch: list,
    attemptsMax: number,
  },
  compact: { ...call, physical: flag },
  watch: { ...listThenWatch, startRevision: whole, afterRevision: whole },
  listThenWatch,
  cache: { ...stoppable, keysMax: bound, bytesMax: bound },
  'lease.grant': { ...call, id: unchecked },
  'lease.session': { ...call, id: unchecked, marginMs: unchecked },
  'lease.find': { ...call, keys: flag },
  'cluster.members': { ...call, serializable: flag },
  'cluster.add': { ...call, learner: flag },
  snapshot: {
    ...stoppable,
    endpoint: text,
    onProgress: callback,
  },
  acquire,
  lock: { ...acquire, value: bytes },
  'barrier.hold': { ...call, lease: unchecked },
  'queue.add': { ...call, ...timing, priority: unchecked, id: checkName, trace: flag },
  'queue.addMany': call,
  'queue.replace': { ...call, ...timing },
  'queue.list': { ...call, limit: whole },
  'queue.take': { ...acquire, ...claim },
  'queue.work': { ...wait, ...expiry, ...claim, concurrency: seconds, onError: callback },
  'queue.settleAll': { ...call, filter: callback, onResult: callback },
  'job.done': { ...call, writes: list },
  'job.retry': { ...timing, reason: unchecked },
  'job.postpone': timing,
  'worker.close': { timeoutMs: number },
  'queue.schedule': {
    ...wait,
    cron: text,
    timeZone: text,
    everySeconds: seconds,
    value: unchecked,
    priority: unchecked,
    catchUp: seconds,
    overlap: oneOf('allow', 'wait'),
    onError: callback,
  },
  register: {
    ...stoppable,
    ...expiry,
    address: text,
    id: checkName,
    metadata: unchecked,
    dns: flag,
  },
  publish: { ...call, backlogMax: bound, backlogBytesMax: bound },
  subscribe: {
    ...stoppable,
    fromRevision: whole,
    subscriber: checkName,
    onGap: oneOf('throw', 'skip'),
  },
};

/** The calls that change nothing. A kind that is not listed here counts as a write. */
const READS: ReadonlySet<OptionsKind> = new Set([
  ...([
    'read',
    'wait',
    'stream',
    'get',
    'getMany',
    'list',
    'range',
    'watch',
    'listThenWatch',
  ] as const),
  ...(['cache', 'subscribe', 'snapshot', 'lease.find', 'cluster.members', 'queue.list'] as const),
]);

const USE_TRANSACT = 'read first, and pass the key to `transact` or `replace`';
const LEAVE_OUT = 'leave the key out';

/** The calls that write more than once, or that write something else when they are repeated, with what to do instead of passing a key. */
const adviceForOwnKey: Readonly<Partial<Record<OptionsKind, string>>> = {
  update: USE_TRANSACT,
  stm: USE_TRANSACT,
  'counter.add': USE_TRANSACT,
  'queue.add': 'give the job an `id`',
  'queue.addMany': 'give each job an `id`',
  'queue.replace': LEAVE_OUT,
  'queue.take': LEAVE_OUT,
  'lease.session': LEAVE_OUT,
  acquire: LEAVE_OUT,
  lock: LEAVE_OUT,
};

/** Names by which other clients turn a key into a range. */
const SELECTOR_NAMES: ReadonlySet<string> = new Set([
  'prefix',
  'isPrefix',
  'withPrefix',
  'recursive',
  'all',
  'from',
  'fromKey',
  'to',
  'end',
  'rangeEnd',
  'range_end',
]);

/** Programs pass one object with these to many calls, also to those that do not need all of them. */
const commonNames: ReadonlySet<string> = new Set([...Object.keys(call), 'onLargeResponse']);

const warned = new Set<string>();
const WARNINGS_MAX = 100;

/**
 * Returns `options` if they fit this kind of call. Throws `TypeError`, or `KvError` of code `config` for the option name of another client. `keys` is
 * the selector of the call, if it has one.
 */
export function checked<Options>(options: Options, kind: OptionsKind, keys?: unknown): Options {
  checkRecord('options', options);
  const given = options as Readonly<Record<string, unknown>>;
  const shape = shapes[kind];
  for (const name in given) {
    const value = given[name];
    if (value === undefined) continue;
    if (Object.hasOwn(shape, name)) {
      if (value !== null) shape[name]?.(name, value);
    } else if (!commonNames.has(name)) checkUnknown(name, value, kind, keys);
  }
  const advice = adviceForOwnKey[kind];
  if (advice !== undefined) refuseIdempotencyKey(given['metadata'], 'this call', advice);
  return options;
}

function checkUnknown(name: string, value: unknown, kind: OptionsKind, keys: unknown): void {
  const isRead = READS.has(kind);
  // To a write, even `null` or `false` may be a condition, as in `versionstamp: null` and `overwrite: false`.
  if (isRead && (value === null || name === 'endpoints')) return;
  const isWatch = kind === 'watch' || kind === 'listThenWatch';
  refuseForeignNames({ [name]: value }, isWatch ? 'watch' : 'call');
  refuseForeignNames({ [name]: value }, kind);
  const refusal = (advice: string): TypeError =>
    new TypeError(`there is no option \`${name}\`: ${advice}`);
  if (keys !== undefined && SELECTOR_NAMES.has(name)) {
    const isInSelector = typeof keys === 'object' && keys !== null && name in keys;
    if (isRead && (isInSelector || value === false)) return;
    throw refusal(
      'select the keys in the first argument, with prefix(start), range(from, end), fromKey(from) or allKeys',
    );
  }
  const known = Object.keys(shapes[kind]);
  const meant = known.find((each) => isMisspelling(name, each));
  if (meant !== undefined) throw refusal(`did you mean \`${meant}\`?`);
  const takes = `this call takes ${known.join(', ')}`;
  if (!isRead)
    throw refusal(
      `${takes}. From a wider object, pass only what the call takes, as in \`{ signal: context.signal }\``,
    );
  refuseIgnoredProtection(name, value, kind);
  warnOnce(`the option \`${name}\` is ignored; ${takes}`);
}

/**
 * Warns about options that were passed to a method that creates a recipe and takes none. Other surplus arguments, such
 * as the index that `map` passes, are harmless.
 */
export function warnOfOptions(method: string, surplus: unknown): void {
  if (typeof surplus !== 'object' || surplus === null) return;
  for (const [name, value] of Object.entries(surplus)) refuseIgnoredProtection(name, value, 'get');
  warnOnce(
    `the options of \`${method}\` are ignored; pass options to the methods of its result, and a codec to \`withCodec\``,
  );
}

/** Throws `TypeError` if a write that takes no options was given some. Other surplus arguments, such as an index or an event, are harmless. */
export function refuseOptions(method: string, surplus: unknown): void {
  if (Object.prototype.toString.call(surplus) !== '[object Object]') return;
  for (const [name, value] of Object.entries(surplus as object)) {
    if (value !== undefined && !commonNames.has(name))
      throw new TypeError(`there is no option \`${name}\`: \`${method}\` takes no options`);
  }
}

export function warnOnce(warning: string): void {
  if (warned.has(warning) || warned.size >= WARNINGS_MAX) return;
  warned.add(warning);
  platform.warn(warning);
}

/** The options that concern the request itself, for the other requests that a method sends on the caller's behalf. */
export function callSettings({
  signal,
  timeoutMs,
  endpoint,
  metadata,
}: CallSettings): CallSettings {
  return {
    ...(signal === undefined ? {} : { signal }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(metadata === undefined ? {} : { metadata }),
  };
}
