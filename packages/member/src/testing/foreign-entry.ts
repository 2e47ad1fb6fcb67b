/** Builds log entries that etcd or another release could have written, and appends them to a member's WAL. */
import { Wal, type FileSystem } from '@kv/wal';
import { toIndex, type LogIndex } from '@kv/raft';
import { tagOf, WireType, writeVarint } from '@kv/wire';

/** Encodes an `etcdserverpb.InternalRaftRequest` that holds one empty request with this field number. */
export function emptyRequest(field: number): Uint8Array {
  const bytes = new Uint8Array(8);
  const end = writeVarint(bytes, writeVarint(bytes, 0, tagOf(field, WireType.length)), 0);
  return bytes.slice(0, end);
}

/**
 * Encodes a request of etcd's v2 API. Each field may have up to 127 bytes. With `isWrapped`, the request is nested in
 * an `InternalRaftRequest`.
 */
export function v2Request(method: string, path: string, value: string, isWrapped = false): Buffer {
  const field = (number: number, bytes: Buffer): Buffer =>
    Buffer.concat([Uint8Array.of(tagOf(number, WireType.length), bytes.length), bytes]);
  const texts = [method, path, value].map((text, n) => field(2 + n, Buffer.from(text)));
  // Surround the text fields with a request id and a field whose value is zero, because etcd writes both.
  const request = Buffer.concat([Uint8Array.of(0x08, 0x07), ...texts, Uint8Array.of(0x28, 0)]);
  return isWrapped ? field(2, request) : request;
}

/** Appends a committed entry to a WAL, which must not be open, and resolves with the entry's index. */
export async function appendForeignEntry(
  fileSystem: FileSystem,
  directory: string,
  data: Uint8Array,
): Promise<LogIndex> {
  const { wal, recovered } = await Wal.open(directory, { fileSystem });
  const last = recovered.entries.at(-1);
  const { hardState } = recovered;
  if (last === undefined || hardState === undefined) throw new Error('the log is empty');
  const index = toIndex(last.index + 1);
  wal.append({
    entries: [{ term: last.term, index, type: 'normal', data }],
    hardState: { ...hardState, commit: index },
  });
  await wal.close();
  return index;
}
