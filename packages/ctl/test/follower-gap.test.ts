/** Goal: no command takes the versions of a restored source for those of a revision that the restore has dropped. Method: a scripted server. */
import { findCommand, flagSetOf, toBytes } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { followService, FollowStatusResponse } from '@kv/proto/follow';
import { RangeRequest } from '@kv/proto/kv';
import { expect, it } from 'vitest';
import { readableRevision, readableRevisionOfKey } from '../src/commands/history/compacted.js';
import { openPast } from '../src/commands/history/past.js';
import { scopeOfPrefix } from '../src/commands/history/scope.js';
import { commandTree } from '../src/commands/table.js';
import type { Session } from '../src/connect/session.js';
import type { CommandContext } from '../src/context.js';
import type { Io } from '../src/io.js';

const io = { stderr: () => undefined } as unknown as Io;
const header = { clusterId: 1n, memberId: 1n, raftTerm: 2n, revision: 1030n };
const KEPT = '/data/kept/revision-13-ab.db';

/** Both the source and its follower have compacted at 1020. Their one key was written at revision 5. */
function sessionOf(more: Partial<FollowStatusResponse>): Session {
  const status = { header, state: 'following', sourceClusterId: 1n, snapshotRevision: 1007n };
  const call = (method: unknown, { revision }: RangeRequest): Promise<unknown> => {
    if (method === followService.status) {
      return Promise.resolve(FollowStatusResponse.create({ ...status, ...more }));
    }
    if (revision > 0n && revision < 1020n) {
      return Promise.reject(new KvError('compacted', 'compacted', { outcome: 'definite' }));
    }
    const kvs = [{ key: toBytes('/k'), value: toBytes('v'), modRevision: 5n }];
    return Promise.resolve({ header, kvs, more: false });
  };
  const client = { call };
  return { client, config: {}, connect: () => client } as unknown as Session;
}

async function undoTo(session: Session, revision: bigint): Promise<bigint> {
  const flags = flagSetOf(findCommand(commandTree, ['undo']).path);
  flags.parse(['--follower=f:2379']);
  const context = { flags, io, configure: () => session } as unknown as CommandContext;
  const scope = scopeOfPrefix('/');
  return readableRevision((await openPast(context, scope.span)).cluster, [scope], revision, { io });
}

const getAt = (session: Session, revision: bigint): Promise<bigint> =>
  readableRevisionOfKey(session, RangeRequest.create({ key: toBytes('/k'), revision }), io);

it.each([
  ['undo --follower', undoTo],
  ['get --at', getAt],
])('%s refuses a compacted revision only if it lies before a gap', async (_, read) => {
  const rebuilt = sessionOf({ hasGap: true, keptFiles: [KEPT] });
  await expect(read(rebuilt, 12n)).rejects.toThrow(`before the gap is in ${KEPT}`);
  await expect(read(sessionOf({ hasGap: true }), 12n)).rejects.toThrow('was moved out of');
  expect(await read(rebuilt, 1007n)).toBe(1020n);
  expect(await read(sessionOf({}), 12n)).toBe(1020n);
});
