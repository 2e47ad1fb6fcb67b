/**
 * Sends writes with an idempotency key to whole members in memory. The retry simulation of `@kv/simulator` combines them with faults.
 * Promise: honest
 */
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  AuthRoleRevokePermissionRequest,
  authService,
  CompactionRequest,
  Compare,
  Compare_CompareResult,
  kvService,
  leaseService,
  lockService,
  maintenanceService,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  TxnRequest,
  type UnaryMethod,
} from '@kv/proto';
import { featuresService } from '@kv/proto/features';
import { appliedError, idempotencyErrors, idempotencyService } from '@kv/proto/idempotency';
import { MemoryBackend } from '@kv/mvcc/testing';
import { readDatabase } from '@kv/snapshot';
import { afterEach, expect, it } from 'vitest';
import { openWithUsers } from '../test/members-with-users.js';
import type { MemberConfig } from './ports/member-config.js';
import { RESULT_PAGES } from './requests/features/idempotency-keys.js';
import { findExportObstacle } from './startup/export-obstacle.js';
import { Replay } from './startup/replay.js';
import { MemoryMember, seededRandom } from './testing/index.js';
import { recoveredFrom } from './testing/own-entries.js';
import {
  bytes,
  deleteOp,
  deletion,
  put,
  putOp,
  range,
  rangeOp,
  txnOp,
} from './testing/requests.js';

type Metadata = Readonly<Record<string, string>>;

const RETENTION_MS = 2000;
const CONFIG = { idempotencyRetentionMs: RETENTION_MS };
const FEATURE = { name: 'idempotency-keys' };
const { off, expired, unproven, reused } = idempotencyErrors;

let member: MemoryMember;
afterEach(() => member.stop());

async function open(config: Partial<MemberConfig> = {}): Promise<void> {
  member = await MemoryMember.open({ config: { ...CONFIG, ...config } });
}

const since = async (): Promise<string> => (await member.call(idempotencyService.since, {})).since;
const firstAttempt = async (key: string): Promise<Metadata> => ({
  'idempotency-key': key,
  'idempotency-since': await since(),
});
const retry = (first: Metadata): Metadata => ({ ...first, 'idempotency-retry': 'true' });
const revision = async (): Promise<bigint | undefined> =>
  (await member.call(kvService.range, range('none'))).header?.revision;
const putK = (metadata: Metadata, value = 'v'): Promise<unknown> =>
  member.call(kvService.put, put('k', value), metadata);

async function fill(prefix: string, count: number): Promise<void> {
  for (let n = 0; n < count; n += 100) {
    const success = Array.from({ length: 100 }, (_, m) => putOp(`${prefix}${n + m}`, 'v'));
    await member.call(kvService.txn, TxnRequest.create({ success }));
  }
}

it('replays the response of every kind of write, also after a compaction and a power loss', async () => {
  await open({ idempotencyRetentionMs: 60_000 });
  const replays: (() => Promise<void>)[] = [];
  async function write<Request, Response extends { header?: { raftTerm: bigint } | undefined }>(
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const first = await firstAttempt(`key ${replays.length}`);
    const response = await member.call(method, request, first);
    const withoutTerm = (of: Response): unknown => ({
      ...of,
      header: { ...of.header, raftTerm: 0n },
    });
    replays.push(async () => {
      expect(withoutTerm(await member.call(method, request, retry(first)))).toEqual(
        withoutTerm(response),
      );
    });
    return response;
  }
  await fill('a', 100);
  const { ID } = await write(leaseService.leaseGrant, { ID: 0n, TTL: 600n });
  await write(kvService.put, put('a1', 'leased', { lease: ID }));
  expect((await write(kvService.put, put('a1', 'new', { prevKv: true }))).prevKv?.lease).toBe(ID);
  await write(kvService.deleteRange, deletion('a2', 'a3', { prevKv: true }));
  const newest = {
    limit: 2n,
    sortTarget: RangeRequest_SortTarget.MOD,
    sortOrder: RangeRequest_SortOrder.DESCEND,
  };
  const nested = txnOp({ success: [deleteOp('a4'), rangeOp('a', 'b', { countOnly: true })] });
  const success = [rangeOp('a5'), putOp('a5', 'x'), rangeOp('a', 'b', newest), nested];
  await write(kvService.txn, TxnRequest.create({ success }));
  await write(leaseService.leaseRevoke, { ID });
  const last = (await revision()) ?? 0n;
  await write(kvService.compact, CompactionRequest.create({ revision: last }));
  for (const replay of replays) await replay();
  await member.crash({ disk: 'none', commitsKept: 0 });
  await member.restart();
  for (const replay of replays) await replay();
  expect(await revision()).toBe(last);
  expect((await member.call(leaseService.leaseLeases, {})).leases).toEqual([]);
});

it('keeps only the revision of a response with too many bytes or keys', async () => {
  await open();
  await putK({}, 'x'.repeat(40_000));
  await fill('a', 3000);
  const first = await firstAttempt('bytes');
  const large = put('k', 'v', { prevKv: true });
  expect((await member.call(kvService.put, large, first)).prevKv?.value).toHaveLength(40_000);
  const applied = async (): Promise<object> => appliedError(Number(await revision()));
  const firstError = await applied();
  await expect(member.call(kvService.put, large, retry(first))).rejects.toMatchObject(firstError);

  const second = await firstAttempt('keys');
  const all = deletion('a', 'b', { prevKv: true });
  expect((await member.call(kvService.deleteRange, all, second)).prevKvs).toHaveLength(3000);
  const error = await applied();
  await expect(member.call(kvService.deleteRange, all, retry(second))).rejects.toMatchObject(error);
});

it.each([
  [false, false, [rangeOp('k')]],
  [false, true, [rangeOp('k'), putOp('other', 'v')]],
  [true, false, [rangeOp('a', 'z'), deleteOp('none')]],
  [true, true, [rangeOp('a', 'z'), txnOp({ success: [deleteOp('k')] })]],
])(
  'keeps the branch (%s) of a transaction with a large response, and whether it wrote (%s)',
  async (succeeded, hasWritten, taken) => {
    await open();
    await putK({}, 'x'.repeat(40_000));
    const other = [putOp('k', 'v')];
    const txn = TxnRequest.create({
      compare: [
        Compare.create({
          key: bytes('k'),
          result: succeeded ? Compare_CompareResult.GREATER : Compare_CompareResult.EQUAL,
        }),
      ],
      success: succeeded ? taken : other,
      failure: succeeded ? other : taken,
    });
    const first = await firstAttempt('key');
    expect((await member.call(kvService.txn, txn, first)).succeeded).toBe(succeeded);
    await expect(member.call(kvService.txn, txn, retry(first))).rejects.toMatchObject(
      appliedError(hasWritten ? 3 : 0, succeeded),
    );
  },
);

it('evicts results before they fill a small quota', async () => {
  await open({ quotaBackendBytes: 1_000_000, idempotencyRetentionMs: 600_000 });
  await putK({}, 'x'.repeat(30_000));
  const txn = TxnRequest.create({ success: [rangeOp('k'), deleteOp('none')] });
  const oldest = await firstAttempt('oldest');
  await member.call(kvService.txn, txn, oldest);
  for (let n = 0; n < 50; n++) await member.call(kvService.txn, txn, await firstAttempt(`${n}`));
  await expect(member.call(kvService.txn, txn, retry(oldest))).rejects.toMatchObject(unproven);
});

it('refuses a key that is reused for another request or method, and does not keep a rejection', async () => {
  await open();
  const first = await firstAttempt('key');
  const leased = put('k', 'v', { lease: 7n });
  await expect(member.call(kvService.put, leased, first)).rejects.toThrow('lease not found');
  await putK(first);
  await expect(putK(first, 'other')).rejects.toMatchObject(reused);
  await expect(member.call(kvService.deleteRange, deletion('k', 'v'), first)).rejects.toMatchObject(
    reused,
  );
  expect(await revision()).toBe(2n);
});

it('keeps a result for the stated time, then refuses late attempts and stops writing', async () => {
  await open();
  await putK({ 'idempotency-key': 'earlier' });
  await member.clock.advance(RETENTION_MS / 3);
  const first = await firstAttempt('key');
  const response = await putK(first);
  await member.clock.advance(RETENTION_MS);
  expect(await putK(retry(first))).toEqual(response);
  await member.clock.advance(RETENTION_MS / 2);
  await expect(putK(retry(first))).rejects.toMatchObject(unproven);
  await expect(putK(first)).rejects.toMatchObject(expired);
  const position = member.member.backupSource().position();
  await member.clock.advance(RETENTION_MS);
  expect(member.member.backupSource().position()).toEqual(position);
});

it('applies a retry whose first attempt was lost only if it has a since', async () => {
  await open();
  await expect(putK(retry({ 'idempotency-key': 'a' }))).rejects.toMatchObject(unproven);
  await putK(retry(await firstAttempt('a')));
  expect(await revision()).toBe(2n);
});

it.each([1, 2])(
  'applies no write twice within a small limit, through crashes (seed %i)',
  async (seed) => {
    const bytesMax = 4000;
    await open({ idempotencyRetentionMs: 600_000, idempotencyBytesMax: bytesMax });
    const random = seededRandom(seed);
    const sent: { readonly first: Metadata; readonly revision: bigint | undefined }[] = [];
    const ends = new Set<string>();
    for (let step = 0; step < 600; step++) {
      const age = random(Math.min(sent.length, 400));
      const earlier = random(2) === 0 ? sent.at(-1 - age) : undefined;
      if (random(100) === 0) await member.crash({ disk: 'none', commitsKept: random(20) });
      const first = earlier?.first ?? (await firstAttempt(`a-rather-long-key-${step}`));
      const metadata = random(2) === 0 ? retry(first) : first;
      const end = await member.call(kvService.put, put('k', 'v'), metadata).then(
        ({ header }) => header?.revision,
        (error: unknown) => (error as Error).message,
      );
      if (earlier === undefined) sent.push({ first, revision: BigInt(sent.length + 2) });
      const original = (earlier ?? sent.at(-1))?.revision;
      // A result takes less than 40 bytes, and one page of an eighth of the limit is evicted at a time.
      if (earlier === undefined || age < 80) expect(end).toBe(original);
      else expect([original, unproven.message, expired.message]).toContain(end);
      ends.add(typeof end === 'string' ? end : 'ok');
    }
    expect([await revision(), ends.size]).toEqual([BigInt(sent.length + 1), 3]);
    const rows = member.backend.scanRows(RESULT_PAGES, undefined, 1000);
    const checksumBytes = 4;
    expect(
      rows.reduce((sum, { value }) => sum + value.length - checksumBytes, 0),
    ).toBeLessThanOrEqual(bytesMax);
  },
  60_000,
);

it('scopes keys by user, checks current permissions, and proves nothing across a switch of authentication', async () => {
  const users = await openWithUsers(
    { writer: ['rw k'] },
    { ann: ['writer'], bob: ['writer'] },
    { config: CONFIG },
  );
  member = users.member;
  const first = await firstAttempt('key');
  const as = (user: string): Metadata => ({ ...retry(first), ...users.as(user) });
  const response = await putK(as('ann'));
  expect(await putK(as('bob'))).not.toEqual(response);
  expect(await putK(as('ann'))).toEqual(response);
  const revocation = AuthRoleRevokePermissionRequest.create({ role: 'writer', key: bytes('k') });
  await member.call(authService.roleRevokePermission, revocation, users.as('root'));
  await expect(putK(as('ann'))).rejects.toThrow('permission denied');
  await member.call(authService.authDisable, {}, users.as('root'));
  await expect(putK(retry(first))).rejects.toMatchObject(unproven);
  expect(await revision()).toBe(3n);
});

it('applies no old attempt after the feature was turned off or on again, and then allows an export', async () => {
  await open();
  const first = await firstAttempt('key');
  await putK(first);
  await member.call(featuresService.disable, FEATURE);
  expect(await since()).toBe('');
  await expect(putK(first)).rejects.toMatchObject(off);
  await expect(putK(retry(first))).rejects.toMatchObject(unproven);
  await member.clock.advance(2000);
  const { backend, disk } = member;
  expect(
    findExportObstacle(backend.crash(backend.unsyncedCommits), recoveredFrom(disk).entries),
  ).toBeUndefined();
  await member.call(featuresService.enable, FEATURE);
  await member.clock.advance(2000);
  await expect(putK(first)).rejects.toMatchObject(expired);
  await expect(putK(retry(first))).rejects.toMatchObject(unproven);
  await putK(await firstAttempt('key'));
  expect(await revision()).toBe(3n);
});

it('replays the entries onto a backup with the same results', async () => {
  await open();
  const [early, late] = [await firstAttempt('early'), await firstAttempt('late')];
  await putK(early);
  const source = member.member.backupSource();
  const image = await source.exportImage(new AbortController().signal);
  const chunks: Uint8Array[] = [];
  for await (const chunk of image.chunks) chunks.push(chunk);
  await image.close();
  await fill('a', 200);
  for (const metadata of [retry(early), late, retry(late)]) await putK(metadata);
  await member.call(
    kvService.deleteRange,
    deletion('a', 'b', { prevKv: true }),
    await firstAttempt('long'),
  );
  await member.clock.advance(RETENTION_MS / 2);

  const file = Buffer.concat(chunks);
  const read = (at: number, length: number): Buffer => file.subarray(at, at + length);
  const restored = new MemoryBackend();
  await readDatabase({ name: 'backup', bytes: file.length, read }, restored, { keepsTables: true });
  await using replay = await Replay.open(restored);
  replay.apply(
    source.entries(image.consistentIndex.index + 1, source.position().index, Infinity) ?? [],
  );
  expect(BigInt(replay.store.revision)).toBe(await revision());
  const rowsOf = (backend: MemoryBackend): unknown =>
    backend.scanRows(RESULT_PAGES, undefined, 100);
  expect(rowsOf(restored)).toEqual(rowsOf(member.backend));
});

it('accepts with a key the largest put that it accepts without, and a deletion during a NOSPACE alarm', async () => {
  await open({ maxRequestBytes: 1000 });
  let size = 1000;
  while (
    !(await putK({}, 'x'.repeat(size)).then(
      () => true,
      () => false,
    ))
  )
    size--;
  await putK(await firstAttempt('k'.repeat(160)), 'x'.repeat(size));
  const alarm = {
    action: AlarmRequest_AlarmAction.ACTIVATE,
    memberID: 1n,
    alarm: AlarmType.NOSPACE,
  };
  await member.call(maintenanceService.alarm, alarm);
  await expect(putK(await firstAttempt('put'))).rejects.toThrow('space exceeded');
  expect(
    (await member.call(kvService.deleteRange, deletion('k'), await firstAttempt('del'))).deleted,
  ).toBe(1n);
});

it('refuses malformed metadata, and a key for a method that cannot honour it', async () => {
  await open();
  const cases: readonly (readonly [Metadata, string])[] = [
    [{ 'idempotency-key': '' }, '1 to 160 printable'],
    [{ 'idempotency-key': 'k'.repeat(161) }, '1 to 160 printable'],
    [{ 'idempotency-key': 'é' }, '1 to 160 printable'],
    [{ 'idempotency-key': 'k', 'idempotency-since': '0-0' }, 'Idempotency.Since'],
    [{ 'idempotency-key': 'k', 'idempotency-retry': 'yes' }, 'true or false'],
    [{ 'idempotency-retry': 'true' }, 'needs idempotency-key'],
  ];
  for (const [metadata, text] of cases) await expect(putK(metadata)).rejects.toThrow(text);
  const keyed = { 'idempotency-key': 'k' };
  await expect(member.callBytes(kvService.put, Uint8Array.of(0x0a, 9), keyed)).rejects.toThrow(
    'unmarshalling',
  );
  const lock = member.call(lockService.lock, { name: bytes('l'), lease: 0n }, keyed);
  await expect(lock).rejects.toThrow('Lock does not take an idempotency key');
  expect(await revision()).toBe(1n);
});
