/**
 * Sends snapshots to other members and installs those that arrive. An outgoing snapshot is sent with a copy of the
 * store. An incoming one replaces both the log and the store.
 *
 * Installation has three steps, and each is durable before the next begins:
 *
 * 1. The received store is saved as `<index>.snap.db` and verified (`snapshot-inbox.ts`).
 * 2. The snapshot file is written, then the snapshot record in the WAL, then the hard state that commits it.
 * 3. The received store becomes the database (`MvccStore.install`), and the in-memory state is reloaded from it.
 *
 * After a crash before the end of step 2, the member restarts with its old log and store. After a later crash, the WAL
 * starts at the snapshot, and startup completes step 3 from the saved file (`startup/storage.ts`).
 */
import type { MvccStore } from '@kv/mvcc';
import type { Message, MsgSnap, Snapshot } from '@kv/raft';
import { saveSnapshotFile, type FileSystem, type Wal, type WalBatch } from '@kv/wal';
import type { ReplicatedState } from '../state/applier.js';
import type { PeerTransport } from '../ports/peer-transport.js';
import { reloadReplicatedState } from '../state/replicated-state.js';
import { SnapshotInbox, type SnapshotInboxParts } from './snapshot-inbox.js';
import type { SnapshotMark } from './log-retention.js';
import { SnapshotSender, type SnapshotSenderParts } from './snapshot-sender.js';

export interface SnapshotExchangeParts extends SnapshotSenderParts, SnapshotInboxParts {
  readonly store: Pick<MvccStore, 'exportImage' | 'format' | 'install'>;
  readonly state: ReplicatedState;
  readonly wal: Pick<Wal, 'saveSnapshot' | 'append' | 'sync'>;
  readonly fileSystem: FileSystem;
  readonly snapDir: string;
  readonly peers: SnapshotSenderParts['peers'] & Pick<PeerTransport, 'send'>;
  /**
   * Runs `work` while this member is taking no snapshot of its own, because the log and the store must be replaced
   * together.
   */
  readonly exclusively: (work: () => Promise<SnapshotMark>) => Promise<void>;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

export class SnapshotExchange {
  readonly #parts: SnapshotExchangeParts;
  readonly sender: SnapshotSender;
  readonly inbox: SnapshotInbox;

  constructor(parts: SnapshotExchangeParts) {
    this.#parts = parts;
    this.sender = new SnapshotSender(parts);
    this.inbox = new SnapshotInbox(parts);
  }

  /**
   * Sends Raft messages like `PeerTransport.send`, except that each MsgSnap goes to the snapshot sender, which attaches
   * a copy of the store.
   */
  send(messages: readonly Message[]): void {
    const snapshots = messages.filter(isSnapshot);
    if (snapshots.length === 0) {
      this.#parts.peers.send(messages);
      return;
    }
    for (const message of snapshots) this.sender.send(message);
    this.#parts.peers.send(messages.filter((message) => !isSnapshot(message)));
  }

  /**
   * Replaces the log and the store with a snapshot that Raft has accepted. It waits for `logSynced` first. `batch`
   * holds the hard state and entries that follow the snapshot in the WAL. Resolves when everything is durable and the
   * in-memory state has been reloaded from the new store.
   */
  install(snapshot: Snapshot, batch: WalBatch, logSynced: Promise<void>): Promise<void> {
    const { metrics, exclusively, store, state, wal, fileSystem, snapDir } = this.#parts;
    const { meta } = snapshot;
    return this.inbox.install(meta.index, async (prepared) => {
      metrics.installing(true);
      await exclusively(async () => {
        await logSynced;
        await saveSnapshotFile(snapDir, { meta, data: NO_BYTES }, fileSystem);
        await wal.saveSnapshot(meta);
        wal.append(batch);
        await wal.sync();
        await store.install(prepared);
        reloadReplicatedState(state);
        return meta;
      });
      metrics.installing(false);
    });
  }

  async close(): Promise<void> {
    await Promise.all([this.sender.close(), this.inbox.close()]);
  }
}

function isSnapshot(message: Message): message is MsgSnap {
  return message.type === 'MsgSnap';
}
