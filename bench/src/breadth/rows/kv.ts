/** The rows of the service KV. */
import {
  Compare,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  DeleteRangeRequest,
  kvService,
  RangeRequest,
  RangeRequest_SortOrder as Order,
  RangeRequest_SortTarget as SortTarget,
  TxnRequest,
  type RangeResponse,
  type RequestOp,
} from '@kv/proto';
import { call } from '../api.js';
import { below, bytes, VALUE_BYTES } from '../data.js';
import { row, type Calls, type MethodRow } from '../method-rows.js';
import { addVersions, KEYS } from '../scenes.js';
import {
  callsOf,
  check,
  fillOwn,
  listOf,
  putAll,
  putOp,
  repeat,
  revisionOf,
  TXN_OPS,
} from '../stage.js';
import type { Facts, Stage } from '../stage.js';

const LISTS = 2;
const PAGE = 500;
/** The default of `--max-txn-ops`. */
const TXN_OPS_MAX = 128;
const COMPACTION_STEPS = 10;
const VERSIONS_IN_FLIGHT = 256;
const ALL = below(KEYS);

type Fields = (facts: Facts) => Partial<RangeRequest>;
const isOld: Fields = ({ oldRevision }) => ({ revision: oldRevision });
const keyOf = ({ data }: Facts, n: number): Buffer => data.key(KEYS, n);

const get = (variant: string, fields: Fields = () => ({})): MethodRow =>
  row(kvService.range, {
    variant,
    scene: 'reads',
    request: (facts, n) => ({ key: keyOf(facts, n), ...fields(facts) }),
    isRight: ({ kvs }) => kvs[0]?.value.length === VALUE_BYTES,
  });

const list = (
  variant: string,
  fields: Fields,
  lengthOf: (facts: Facts) => number = ({ size }) => size,
  more: Partial<Calls<RangeRequest, RangeResponse>> = {},
): MethodRow =>
  row(kvService.range, {
    variant,
    scene: 'reads',
    count: LISTS,
    inFlight: 1,
    request: (facts) => ({ ...ALL, ...fields(facts) }),
    isRight: ({ kvs, count }, facts) =>
      kvs.length === lengthOf(facts) && Number(count) === facts.size,
    ...more,
  });

const pages = (variant: string, fields: Fields): MethodRow =>
  row(kvService.range, {
    variant,
    scene: 'reads',
    count: 1,
    request: (facts) => ({ ...ALL, limit: BigInt(PAGE), ...fields(facts) }),
    drive: async ({ size }, api, [first]) => {
      let seen = 0;
      for (let key: Uint8Array = ALL.key, more = true; more;) {
        const page = await call(api, kvService.range, { ...first, key });
        seen += page.kvs.length;
        key = Buffer.concat([page.kvs.at(-1)?.key ?? key, bytes('\0')]);
        more = page.more;
      }
      check(seen === size, `the pages have ${seen} keys`);
    },
  });

const stream = (
  variant: string,
  fields: Fields,
  lengthOf: (facts: Facts) => number = ({ size }) => size,
): MethodRow =>
  row(kvService.rangeStream, {
    variant,
    scene: 'reads',
    count: LISTS,
    inFlight: 1,
    request: (facts) => ({ ...ALL, ...fields(facts) }),
    isRight: (_, facts, all) =>
      all.reduce((sum, part) => sum + (part.rangeResponse?.kvs.length ?? 0), 0) === lengthOf(facts),
  });

const SORT_TARGETS = ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'] as const;
const half = ({ size }: Facts): number => size / 2;

const ranges = [
  get('one key'),
  get('one key, serializable', () => ({ serializable: true })),
  get('one key at an old revision', isOld),
  list('list', () => ({}), undefined, { isEverywhere: true }),
  list('list at an old revision', isOld),
  list('keys only', () => ({ keysOnly: true })),
  list(
    'count only',
    () => ({ countOnly: true }),
    () => 0,
    { count: 20 },
  ),
  list(
    'count at an old revision',
    (facts) => ({ countOnly: true, ...isOld(facts) }),
    () => 0,
  ),
  pages('pages', () => ({})),
  pages('pages at an old revision', isOld),
  ...SORT_TARGETS.map((target) =>
    list(`sorted by ${target}`, () => ({
      sortTarget: SortTarget[target],
      sortOrder: Order.DESCEND,
    })),
  ),
  ...(['CREATE', 'VALUE'] as const).map((target) =>
    list(
      `first ten by ${target}`,
      () => ({ sortTarget: SortTarget[target], sortOrder: Order.ASCEND, limit: 10n }),
      () => 10,
    ),
  ),
  list('sorted by MOD at an old revision', (facts) => ({
    sortTarget: SortTarget.MOD,
    sortOrder: Order.ASCEND,
    ...isOld(facts),
  })),
  list('min_mod_revision', ({ oldRevision }) => ({ minModRevision: oldRevision + 1n }), half),
  list('max_mod_revision', ({ oldRevision }) => ({ maxModRevision: oldRevision }), half),
  list(
    'min_create_revision',
    ({ oldRevision }) => ({ minCreateRevision: oldRevision + 1n }),
    () => 0,
  ),
  list('max_create_revision', ({ oldRevision }) => ({ maxCreateRevision: oldRevision })),
  stream('list', () => ({})),
  stream('list at an old revision', isOld),
  stream('keys only', () => ({ keysOnly: true })),
  stream('limit', (facts) => ({ limit: BigInt(half(facts)) }), half),
];

const put = (
  variant: string,
  fields: Calls<Parameters<typeof putOp>[0], unknown>['request'],
): MethodRow =>
  row(kvService.put, {
    variant,
    scene: 'writes',
    request: (facts, n) => ({
      key: keyOf(facts, n),
      value: facts.data.value(n),
      ...fields?.(facts, n),
    }),
    after: async (stage) => {
      const writes = Number((await revisionOf(stage.direct)) - stage.revision);
      check(writes === callsOf(stage), `the revision rose by ${writes}`);
    },
  });

const puts = [
  put('new keys', ({ data, prefix }, n) => ({ key: data.key(prefix, n) })),
  put('updates', () => ({})),
  put('prev_kv', () => ({ prevKv: true })),
  put('ignore_value', () => ({ ignoreValue: true, value: bytes('') })),
  put('ignore_lease', () => ({ ignoreLease: true })),
];

const deletions = [false, true].flatMap((prevKv) => [
  row(kvService.deleteRange, {
    variant: `one key${prevKv ? ' with prev_kv' : ''}`,
    scene: 'writes',
    before: (stage) => fillOwn(stage, callsOf(stage)),
    request: ({ data, prefix }, n) => ({ key: data.key(prefix, n), prevKv }),
    isRight: ({ deleted, prevKvs }) => deleted === 1n && prevKvs.length === Number(prevKv),
  }),
  row(kvService.deleteRange, {
    variant: `a prefix${prevKv ? ' with prev_kv' : ''}`,
    scene: 'writes',
    count: 1,
    before: (stage) => fillOwn(stage, half(stage)),
    request: ({ prefix }) => ({ ...below(prefix), prevKv }),
    isRight: ({ deleted, prevKvs }, facts) =>
      Number(deleted) === half(facts) && prevKvs.length === (prevKv ? half(facts) : 0),
  }),
]);

const getOp = (key: Uint8Array): RequestOp => ({
  request: { $case: 'requestRange', value: RangeRequest.create({ key }) },
});

/** Each of these holds for every key of the scenes. */
const COMPARISONS = {
  VERSION: { result: Result.GREATER, targetUnion: { $case: 'version', value: 0n } },
  CREATE: { result: Result.NOT_EQUAL, targetUnion: { $case: 'createRevision', value: 0n } },
  MOD: { result: Result.LESS, targetUnion: { $case: 'modRevision', value: 2n ** 40n } },
  VALUE: { result: Result.NOT_EQUAL, targetUnion: { $case: 'value', value: bytes('other') } },
  LEASE: { result: Result.EQUAL, targetUnion: { $case: 'lease', value: 0n } },
} as const;
type Compared = keyof typeof COMPARISONS;

const comparing = (target: Compared, range: Partial<Compare>): Compare => ({
  ...Compare.create(),
  ...COMPARISONS[target],
  target: Target[target],
  ...range,
});

/** A transaction with `width` operations or comparisons. */
const wide = (
  variant: string,
  scene: 'reads' | 'writes',
  request: (keys: Buffer[], facts: Facts) => Partial<TxnRequest>,
  width: number = TXN_OPS,
): MethodRow =>
  row(kvService.txn, {
    variant,
    scene,
    count: ({ size }) => Math.floor(size / 2 / width),
    inFlight: 4,
    request: (facts, n) =>
      request(
        listOf(width, (i) => keyOf(facts, n * width + i)),
        facts,
      ),
    isRight: ({ succeeded }) => succeeded,
  });

const transactions = [
  row(kvService.txn, {
    variant: 'compare and put',
    scene: 'writes',
    request: (facts, n) => ({
      compare: [comparing('MOD', { key: keyOf(facts, n) })],
      success: [putOp({ key: keyOf(facts, n), value: facts.data.value(n) })],
      failure: [getOp(keyOf(facts, n))],
    }),
    isRight: ({ succeeded }) => succeeded,
  }),
  row(kvService.txn, {
    variant: 'a failed comparison',
    scene: 'writes',
    request: (facts, n) => ({
      compare: [comparing('VALUE', { key: keyOf(facts, n), result: Result.EQUAL })],
      success: [putOp({ key: keyOf(facts, n) })],
      failure: [getOp(keyOf(facts, n))],
    }),
    isRight: ({ succeeded, responses }) => !succeeded && responses.length === 1,
  }),
  wide('many reads', 'reads', (keys) => ({ success: keys.map(getOp) })),
  wide('many comparisons by VALUE', 'reads', (keys) => ({
    compare: keys.map((key) => comparing('VALUE', { key })),
  })),
  wide('many puts', 'writes', (keys, { data }) => ({
    success: keys.map((key, n) => putOp({ key, value: data.value(n) })),
  })),
  wide('many puts of new keys', 'writes', (keys, { data, prefix }) => ({
    success: keys.map((key, n) =>
      putOp({ key: Buffer.concat([bytes(prefix), key]), value: data.value(n) }),
    ),
  })),
  wide(
    'the most comparisons and reads',
    'reads',
    (keys) => ({ compare: keys.map((key) => comparing('MOD', { key })), success: keys.map(getOp) }),
    TXN_OPS_MAX,
  ),
  wide('many reads and a put', 'writes', (keys, { prefix }) => ({
    success: [...keys.map(getOp), putOp({ key: bytes(prefix) })],
  })),
  row(kvService.txn, {
    variant: 'nested deletions',
    scene: 'writes',
    before: (stage) => fillOwn(stage, callsOf(stage)),
    request: ({ data, prefix }, n): Partial<TxnRequest> => {
      const value = DeleteRangeRequest.create({ key: data.key(prefix, n) });
      const success: RequestOp[] = [{ request: { $case: 'requestDeleteRange', value } }];
      return {
        success: [{ request: { $case: 'requestTxn', value: { ...TxnRequest.create(), success } } }],
      };
    },
    after: async ({ direct, prefix }) => {
      check((await call(direct, kvService.range, below(prefix))).count === 0n, 'keys are left');
    },
  }),
  ...(Object.keys(COMPARISONS) as Compared[]).map((target) =>
    row(kvService.txn, {
      variant: `a range compared by ${target}`,
      scene: 'reads',
      count: LISTS,
      inFlight: 1,
      request: () => ({ compare: [comparing(target, ALL)] }),
      isRight: ({ succeeded }) => succeeded,
    }),
  ),
];

/** Removes what earlier rows have left, so that a compaction finds only the row's own versions. */
async function compactAll({ direct, data }: Stage): Promise<void> {
  await addVersions(direct, data, 1);
  await call(direct, kvService.compact, { revision: await revisionOf(direct), physical: true });
}

export const compactions: readonly MethodRow[] = [
  ...[true, false].map((physical) =>
    row(kvService.compact, {
      variant: physical ? 'physical' : 'in the background',
      scene: 'versions',
      count: 1,
      before: async (stage) => {
        const { direct, data, size, found } = stage;
        await compactAll(stage);
        await addVersions(direct, data, size);
        found[0] = await revisionOf(direct);
      },
      request: ({ found }) => ({ revision: found[0] ?? 0n, physical }),
    }),
  ),
  row(kvService.compact, {
    variant: 'the versions of one key, in ten steps',
    scene: 'empty',
    count: COMPACTION_STEPS,
    inFlight: 1,
    before: async (stage) => {
      const { direct, data, prefix, size, found } = stage;
      await compactAll(stage);
      found[0] = await revisionOf(direct);
      // A transaction may put a key only once.
      await repeat(
        size,
        (n) => call(direct, kvService.put, { key: bytes(prefix), value: data.value(n) }),
        VERSIONS_IN_FLIGHT,
      );
    },
    request: ({ found, size }, n) => ({
      revision: (found[0] ?? 0n) + BigInt(((n + 1) * size) / COMPACTION_STEPS),
      physical: true,
    }),
  }),
  row(kvService.compact, {
    variant: 'many keys, half of which were updated',
    scene: 'writes',
    count: 1,
    before: async (stage) => {
      await compactAll(stage);
      await fillOwn(stage, stage.size);
      await putAll(stage.direct, half(stage), (n) => ({
        key: stage.data.key(stage.prefix, 2 * n),
        value: stage.data.value(n),
      }));
      stage.found[0] = await revisionOf(stage.direct);
    },
    request: ({ found }) => ({ revision: found[0] ?? 0n, physical: true }),
  }),
];

export const kvRows: readonly MethodRow[] = [...ranges, ...puts, ...deletions, ...transactions];
