/** The first stage of a start: it looks at the data directory, and logs what it has found. */
import { inspectDataDir, type DataDirState } from '../data-dir.js';
import { describeStart } from '../start-log.js';
import type { StartOptions } from './options.js';

/** Inspects the data directory without changing it, and logs the result as etcd does. */
export function readDirectory({ member: { dataDir, walDir }, logger }: StartOptions): DataDirState {
  const state = inspectDataDir(dataDir, walDir, logger);
  logger.log(
    'info',
    state.initialized ? 'server has already been initialized' : 'Initialize and start etcd server',
    { 'data-dir': dataDir, 'dir-type': state.initialized ? 'member' : 'empty' },
  );
  return state;
}

export function logStart(
  { member, daemon, logger, commit }: StartOptions,
  found: DataDirState,
): void {
  logger.log('info', 'starting an etcd server', describeStart(member, daemon, found, commit));
}
