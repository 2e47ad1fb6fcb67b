/**
 * The log entries with which a founding creates the user root and enables authentication. They are committed from the beginning, like those
 * that add the founders, so no member ever serves a client before them, and none proposes them a second time.
 */
import { InternalRaftRequest } from '@kv/proto/internal';
import { toIndex, type Entry } from '@kv/raft';
import type { Founding } from './founding.js';

const ROOT = 'root';

/**
 * Appends those entries, if there is a hash. They name no caller. So a restored store that has authentication on rejects them all, and keeps
 * its users. One that has it off may have the user or the role already, which is why the password is also set on its own.
 * An empty hash means that root has no password.
 */
export function withRoot(founding: Founding, hash: string | undefined): Founding {
  if (hash === undefined) return founding;
  const user = { name: ROOT, password: '', hashedPassword: Buffer.from(hash).toString('base64') };
  const requests: readonly Partial<InternalRaftRequest>[] = [
    { authUserAdd: { ...user, options: { noPassword: hash === '' } } },
    { authUserChangePassword: user },
    { authRoleAdd: { name: ROOT } },
    { authUserGrantRole: { user: ROOT, role: ROOT } },
    { authEnable: {} },
  ];
  const { entries, hardState } = founding;
  const added = requests.map((request, n): Entry => {
    // etcd requires a request id. No running member has one this low, because its ids contain the time.
    const header = { ID: BigInt(n + 1), username: '', authRevision: 0n };
    const data = InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...request }));
    const index = toIndex(entries.length + n + 1);
    return { term: hardState.term, index, type: 'normal', data: data.finish() };
  });
  const commit = toIndex(entries.length + added.length);
  return { ...founding, entries: [...entries, ...added], hardState: { ...hardState, commit } };
}
