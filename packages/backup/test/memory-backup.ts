/** Test helpers that back up in-memory members on a fake clock, and restore from those backups. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseRecipients, type Recipients } from '@kv/age';
import { noMetrics, silentLogger, type Logger } from '@kv/base';
import type { Replay } from '@kv/member';
import type { FakeClock, MemoryMember } from '@kv/member/testing';
import { MemoryBackend } from '@kv/mvcc/testing';
import {
  DeleteRangeRequest,
  kvService,
  LeaseGrantRequest,
  leaseService,
  LeaseRevokeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '@kv/proto';
import { Catalogue, type MomentQuery } from '../src/catalogue.js';
import {
  ContinuousBackup,
  type BackupParts,
  type BackupSettings,
} from '../src/continuous-backup.js';
import { restoreMoment, type OpenStore } from '../src/replay-run.js';
import type { BackupTarget } from '../src/target/target.js';
import { runTrial } from '../src/verification/restore-and-hash.js';
import type { HistoryWriter } from './history.js';

/** The scratch folder. Test files share a process, so it is created again after one of them has removed it. */
let scratch: string | undefined;

export function newFolder(): string {
  scratch ??= mkdtempSync(join(tmpdir(), 'kv-backup-'));
  return mkdtempSync(join(scratch, 'folder-'));
}

export function removeFolders(): void {
  if (scratch !== undefined) rmSync(scratch, { recursive: true });
  scratch = undefined;
}

export const HOUR_MS = 3_600_000;

export function backUp(
  { member }: MemoryMember,
  target: BackupTarget,
  clock: FakeClock,
  settings: Partial<BackupSettings> = {},
  logger: Logger = silentLogger,
  more: Partial<BackupParts> = {},
): ContinuousBackup {
  const backup = new ContinuousBackup({
    source: member.backupSource(),
    target,
    clock,
    logger,
    metrics: noMetrics,
    settings: {
      intervalMs: 60_000,
      fullIntervalMs: 24 * HOUR_MS,
      keep: 3,
      verifyIntervalMs: 0,
      ...settings,
    },
    tryOut: (task) => runTrial(target, { ...task, folder: newFolder() }),
    ...more,
  });
  backup.start();
  return backup;
}

/** Settles when the header that was last asked for has been made. That happens in libuv's pool, which does not follow the fake clock. */
let headers: Promise<unknown> = Promise.resolve();

/** Returns recipients for whose headers `until` waits, so that the fake clock cannot run ahead of them. */
export async function fakeClockRecipients(...keys: readonly string[]): Promise<Recipients> {
  const recipients = await parseRecipients(keys);
  return {
    id: recipients.id,
    newHeader: (label) => {
      const header = headers.then(() => recipients.newHeader(label));
      headers = header;
      return header;
    },
  };
}

/**
 * Advances the fake clock until `holds` returns true. Real time passes as well, because disk I/O does not follow the
 * fake clock.
 */
export async function until(clock: FakeClock, holds: () => boolean, what: string): Promise<void> {
  for (let n = 0; n < 2000; n++) {
    if (holds()) return;
    await clock.advance(100);
    await headers;
  }
  throw new Error(`it never came to this: ${what}`);
}

/** Restores the requested state into a scratch store, and passes that store to `inspect`. */
export async function withRestored<T>(
  target: BackupTarget,
  query: MomentQuery | undefined,
  inspect: (replay: Replay) => T,
  openStore?: OpenStore,
): Promise<T> {
  const folder = newFolder();
  const run = new Catalogue(await target.list()).find(query);
  const replay = await restoreMoment(target, run, folder, query, openStore);
  try {
    return inspect(replay);
  } finally {
    await replay.store.close();
    rmSync(folder, { recursive: true });
  }
}

/** Restores into memory instead of SQLite, which is much faster for tests that restore many states. */
export const inMemory: OpenStore = () => Promise.resolve(new MemoryBackend());

const bytes = (text: string): Uint8Array => Buffer.from(text);
const revisionOf = (answer: {
  readonly header?: { readonly revision: bigint } | undefined;
}): number => Number(answer.header?.revision);

/** `leader` returns the member to which the requests are sent. */
export function historyWriter(leader: () => MemoryMember): HistoryWriter {
  const transact = async (ops: readonly RequestOp[]) =>
    revisionOf(await leader().call(kvService.txn, TxnRequest.create({ success: [...ops] })));
  const putOp = (key: string, value: string) =>
    RequestOp.create({
      request: {
        $case: 'requestPut',
        value: PutRequest.create({ key: bytes(key), value: bytes(value) }),
      },
    });
  const deleteOp = (key: string) =>
    RequestOp.create({
      request: {
        $case: 'requestDeleteRange',
        value: DeleteRangeRequest.create({ key: bytes(key) }),
      },
    });
  return {
    put: async (key, value, lease) => {
      const request = PutRequest.create({ key: bytes(key), value: bytes(value), lease });
      return revisionOf(await leader().call(kvService.put, request));
    },
    remove: (keys) => transact(keys.map(deleteOp)),
    putAll: (keys, value) => transact(keys.map((key) => putOp(key, value))),
    grant: async (lease) => {
      const request = LeaseGrantRequest.create({ ID: lease, TTL: 100_000n });
      await leader().call(leaseService.leaseGrant, request);
    },
    revoke: async (lease) => {
      const request = LeaseRevokeRequest.create({ ID: lease });
      return revisionOf(await leader().call(leaseService.leaseRevoke, request));
    },
  };
}
