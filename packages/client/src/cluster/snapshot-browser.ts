/** Takes the place of `snapshot.ts` in bundles for browsers, which have neither files nor an incremental SHA-256 to verify a snapshot with. */
import { KvError } from '../calls/errors.js';
import type * as snapshot from './snapshot.js';

function refuse(): never {
  const message =
    'a browser cannot take snapshots: use `kvctl snapshot save`, or the client in Node';
  throw new KvError('config', message, { outcome: 'definite' });
}

export const snapshotParts: typeof snapshot.snapshotParts = refuse;
export const saveSnapshot: typeof snapshot.saveSnapshot = refuse;
