/** How much space the commands need. The estimates err on the low side: a full disk is survived, while a wrong refusal blocks a recovery. */
import type { ByteSource } from '@kv/bolt';
import { importedBytes } from '@kv/snapshot';
import type { ScratchPlace } from './scratch.js';

/** Where to make a store of this database, for a command that has no target. */
export const placeToImport = (database: ByteSource): ScratchPlace => ({
  source: database.name,
  bytes: database.bytes,
  bytesAtLeast: () => importedBytes(database),
});
