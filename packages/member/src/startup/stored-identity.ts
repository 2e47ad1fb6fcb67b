/** What a start does to the identity of the cluster in the store, before the member applies an entry or meets a peer. */
import type { MvccStore } from '@kv/mvcc';
import { findIdentityRow, recordIdentityRow } from '@kv/mvcc/internal';

/**
 * Makes a store without an identity durable. An older release may have skipped an identity in the last entries. If a
 * crash made this release apply them again, the member would gain that identity after it had told its leader that it has
 * none.
 */
export async function syncIfWithoutIdentity(store: MvccStore): Promise<void> {
  if (store.consistentIndex.index === 0) return;
  if (findIdentityRow(store).current === undefined) await store.checkpoint();
}

/**
 * Drops the identity for `--force-new-cluster`, whose log ends at `lastIndex`. The member gets a new one as soon as it
 * leads itself. The row is durable before the log changes, so that no crash leaves the old identity in the new cluster.
 */
export async function dropIdentity(
  store: MvccStore,
  lastIndex: number,
  removesOthers: boolean,
): Promise<void> {
  const { current, former } = findIdentityRow(store);
  const txn = store.begin();
  recordIdentityRow(txn, {
    former: removesOthers ? (current ?? former) : former,
    forcedIndex: lastIndex,
  });
  txn.end();
  await store.checkpoint();
}
