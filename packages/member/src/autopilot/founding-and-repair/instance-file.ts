/** The file `member/instance`, which holds the `--instance-id` that last had a place in the cluster. */
import { join } from 'node:path';
import type { FileSystem } from '@kv/wal';
import type { MemberConfig } from '../../ports/member-config.js';
import { readSmallFile, replaceSmallFile } from '../../ports/small-file.js';
import { dataDirOf } from '../../startup/data-dir.js';

const pathOf = ({ dataDir, walDir }: MemberConfig): string =>
  join(dataDirOf(dataDir, walDir).memberDir, 'instance');

/** Returns the `Instance` of the member's state machine. */
export function readInstance(
  fileSystem: FileSystem,
  config: MemberConfig,
): 'fresh' | 'spent' | 'surplus' | undefined {
  return config.joinAllowedNames?.includes(config.name) === false
    ? 'surplus'
    : readRecord(fileSystem, config);
}

/** Returns undefined if the member has no instance id, or if its flags do not list it, so that it could not join anyway. */
function readRecord(fileSystem: FileSystem, config: MemberConfig): 'fresh' | 'spent' | undefined {
  const { instanceId, initialCluster, name } = config;
  if (instanceId === undefined || initialCluster.every((member) => member.name !== name)) {
    return undefined;
  }
  return readSmallFile(fileSystem, pathOf(config)) === `${instanceId}\n` ? 'spent' : 'fresh';
}

export async function spendInstance(fileSystem: FileSystem, config: MemberConfig): Promise<void> {
  if (readRecord(fileSystem, config) !== 'fresh') return;
  await replaceSmallFile(fileSystem, pathOf(config), `${config.instanceId ?? ''}\n`);
}
