/** Prints the versions of a key as YAML documents, newest first. */
import type { ByteString } from '@kv/cli';
import { isSecret } from '../../kubernetes/index.js';
import type { Pair } from '../../changes/store.js';
import { decompressed } from '../../decompress.js';
import { contentRecord, yamlOf } from '../../print/yaml.js';
import { timeText } from './revision.js';

interface Version {
  readonly revision: bigint;
  readonly pair: Pair | undefined;
  readonly timeMs: bigint;
}

export async function* historyYaml(
  key: ByteString,
  versions: AsyncIterator<Version, undefined>,
  showsSecrets: boolean,
): AsyncGenerator<ByteString, undefined> {
  for (let { value: version } = await versions.next(); version !== undefined;) {
    const { revision, pair, timeMs } = version;
    // A hidden value is marked as changed by comparing it with the older version, which is therefore read first.
    const needsOlder =
      pair !== undefined && pair.version > 1n && isSecret(decompressed(pair.value));
    const older = needsOlder ? await versions.next() : undefined;
    yield yamlOf({
      revision,
      time: timeMs === 0n ? undefined : timeText(timeMs),
      ...(pair
        ? { version: pair.version, ...contentRecord(key, pair, showsSecrets, older?.value?.pair) }
        : { deleted: true }),
    });
    version = (older ?? (await versions.next())).value;
  }
}
