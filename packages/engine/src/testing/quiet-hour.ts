/** The load of a quiet member: one small write in each checkpoint, which a member makes every second, and no compaction. */
import { readdirSync } from 'node:fs';
import { keyFromText, MvccStore, valueOf, type Backend } from '@kv/mvcc';
import { invariant } from '@kv/wire';

export interface QuietHour {
  /** The most descriptors that were open at once, beyond those from before the store was opened. */
  readonly descriptors: number;
  /** The most files that were in `folder` at once. */
  readonly files: number;
}

const descriptorsUsed = (): number => readdirSync('/proc/self/fd').length;
/** Every fourth value is large enough for a blob file of RocksDB. */
const valueAt = (second: number): Buffer => Buffer.alloc(second % 4 === 0 ? 3000 : 50, second);

/** Makes the writes of an hour without waiting, opens the store again, and checks every value. It needs Linux. */
export async function quietHour(folder: string, open: () => Promise<Backend>): Promise<QuietHour> {
  const before = descriptorsUsed();
  let [descriptors, files] = [0, 0];
  const measure = (): void => {
    descriptors = Math.max(descriptors, descriptorsUsed() - before);
    files = Math.max(files, readdirSync(folder, { recursive: true }).length);
  };
  const written = await MvccStore.open(await open());
  for (let second = 0; second < 3600; second++) {
    written.write((changes) => {
      changes.put(keyFromText(`key ${second}`), valueAt(second));
    });
    await written.checkpoint();
    if (second % 10 === 0) measure();
  }
  await written.close();
  const reopened = await MvccStore.open(await open());
  const view = reopened.read(reopened.revision);
  invariant(view.type === 'view', 'the newest revision can be read');
  for (let second = 0; second < 3600; second++) {
    const pair = view.get(keyFromText(`key ${second}`));
    invariant(pair !== undefined && valueAt(second).equals(valueOf(pair)), 'a value is kept');
  }
  measure();
  await reopened.close();
  return { descriptors, files };
}
