/** `openEmbedded`: starts the store's thread, and returns a client whose `close` also stops it. */
import { Client } from '@kv/client';
import type { EmbeddedError } from '../shared/embedded-error.js';
import { checkNodeVersion } from './node-version.js';
import { checkOptions, type EmbeddedOptions } from './options.js';
import { StoreThread } from './store-thread.js';
import { ENDPOINT, storeTransport } from './transport.js';

/** A `Client` that owns its store. */
export interface EmbeddedClient extends Client {
  /**
   * Resolves with the reason if the store cannot continue, for example after a failed sync. The data directory has been released by then,
   * and can be opened again. It never rejects, and stays pending after a successful `close`. If the directory was deleted or moved,
   * `maintenance.saveSnapshot` still works until `close`.
   */
  readonly failed: Promise<EmbeddedError>;
  /** The URLs on which the store listens, with the assigned port in place of port 0. Empty without the option `listen`. */
  readonly urls: readonly string[];
  /**
   * Closes the client, then completes the backup if there is one, stops the store and releases its data directory. Rejects with
   * `EmbeddedError` if that fails. Idempotent.
   */
  close(): Promise<void>;
}

/**
 * Opens a durable store of one member in a thread of this process, and resolves to a client for it once it serves.
 *
 * ```ts
 * await using client = await openEmbedded({ dataDir: 'data' });
 * await client.kv.put('greeting', 'hello');
 * ```
 *
 * Rejects with `EmbeddedError`, or with `TypeError` for an option of the wrong type. Nothing is left running then.
 */
export async function openEmbedded(options: EmbeddedOptions): Promise<EmbeddedClient> {
  checkNodeVersion(process.versions.node);
  const store = new StoreThread(checkOptions(options));
  // The client does not connect before its first call. Opening it first checks its options before the data directory is touched.
  const transport = storeTransport(store);
  // A store that has failed does not come back, so a write is never worth retrying. The transport relies on that: it reports the calls
  // that it refuses as definitely not applied.
  const connection = { endpoints: [ENDPOINT], transport, exactlyOnce: false };
  const client = await Client.open({ ...options.client, ...connection });
  const closeClient = client.close.bind(client);
  const urls = await store.open().catch(async (error: unknown) => {
    await closeClient();
    throw error;
  });
  // The client closes first, because it revokes the leases of its locks and sessions while it does.
  const close = (): Promise<void> => closeClient().finally(() => store.close());
  return Object.assign(client, { failed: store.failed, urls, close });
}
