/** What the daemon gives a member that repairs itself, for one simulated process. Data that are set aside are simply deleted. */
import { join } from 'node:path';
import type { FileSystem } from '@kv/wal';
import type { MemberConfig, RepairHost } from '@kv/member';
import { dataDirOf, initialStateFolder, writeInitialStateOn } from '@kv/member/internals';
import type { Process } from './machine.js';

export type Lost = Parameters<RepairHost['setAside']>[0];

const { walDir, snapDir } = dataDirOf('/data', '');

/** The free space that every repair needs, beside the room for the store. */
export const ROOM_BYTES: number = 128 * 1024 * 1024;

/** Returns the free space on the disk of a process, and records whether that is enough for a repair. */
export function freeBytesFor({ machine, seen }: Process): number {
  const freeBytes = machine.disk.freeBytes();
  seen.room ||= freeBytes >= ROOM_BYTES;
  return freeBytes;
}

/** Builds an empty initial state with the daemon's code, in place of any earlier one. */
export async function prepareInitialState(
  config: MemberConfig,
  fileSystem: FileSystem,
  segmentBytes: number,
): Promise<string> {
  const staged = dataDirOf(initialStateFolder(config.dataDir), '').walDir;
  fileSystem.makeDirectory(staged);
  for (const name of fileSystem.list(staged)) fileSystem.remove(join(staged, name));
  const openBackend = (): Promise<never> => Promise.reject(new Error('there is no backup'));
  return await writeInitialStateOn({ fileSystem, segmentBytes, openBackend }, { config });
}

/** `dropStore` replaces the machine's store with an empty one. */
export function repairHostOf(
  { actor, earlyTexts, callers, seen, machine: { backup } }: Process,
  fileSystem: FileSystem,
  dropStore: (lost: Lost) => void,
): RepairHost {
  let secrets = 0;
  return {
    newSecret: () => `${actor.name} ${++secrets}`,
    serve: (path, text) => {
      earlyTexts.set(path, text);
    },
    callers: () => {
      seen.callers ||= callers.size > 0;
      return [...callers];
    },
    ...(backup && {
      findBackup: (id) => Promise.resolve(id === backup.clusterId() ? '/backup' : undefined),
    }),
    setAside: async (lost) => {
      // This throws in a process that has ended, and lets the power fail before the store goes.
      await fileSystem.syncDirectory(snapDir);
      dropStore(lost);
      for (const directory of lost === 'log' ? [snapDir, walDir] : []) {
        for (const name of fileSystem.list(directory)) fileSystem.remove(join(directory, name));
        await fileSystem.syncDirectory(directory);
      }
      return 'set-aside';
    },
  };
}
