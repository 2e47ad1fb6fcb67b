/** The log fields that report the size of the store, both in exact bytes and in human-readable form. */
import { humanBytes, type LogFields } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';

export type BackendSize = Pick<ReturnType<MvccStore['size']>, 'bytes' | 'inUseBytes'>;

export const sizeFields = ({ bytes, inUseBytes }: BackendSize): LogFields => ({
  'current-db-size-bytes': bytes,
  'current-db-size': humanBytes(bytes),
  'current-db-size-in-use-bytes': inUseBytes,
  'current-db-size-in-use': humanBytes(inUseBytes),
});
