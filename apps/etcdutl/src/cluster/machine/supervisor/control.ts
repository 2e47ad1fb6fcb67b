/**
 * How commands reach a supervisor: they write a request file, and it writes a status file. Unlike a socket, files work alike on all systems
 * and under paths of any length. A lock shows that the supervisor is alive, so no process ID is ever trusted.
 */
import { randomUUID } from 'node:crypto';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fieldsOf, parseJson, retry, textIn } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { failure } from '../../../utility.js';
import type { Places } from '../../model/places.js';
import { isLocked, readIfPresent } from '../files.js';
import { pause, type Service } from '../machine.js';

const ACTIONS = ['restart', 'force-new-cluster', 'stop'] as const;

export interface Request {
  readonly id: string;
  readonly action: (typeof ACTIONS)[number];
}

export interface Status {
  /** The last request that has been carried out. */
  readonly requestId: string | undefined;
  /** Identifies the process, if one is running. */
  readonly run: string | undefined;
  readonly exitReason: string | undefined;
}

const REQUEST = 'request.json';
const STATUS = 'status.json';

/** `home` is the folder of a supervisor, which may run the members of several machines. */
export const lockPath = (home: string): string => join(home, '.supervisor.lock');
/** The supervisor ends when this file is deleted, alone or with the whole cluster. It holds the supervisor's `ownPrograms`. */
export const keepRunningPath = (home: string): string => join(home, '.keep-running');

export const isSupervised = (home: string): boolean => isLocked(lockPath(home));

const read = (places: Places, name: string): Readonly<Record<string, unknown>> =>
  fieldsOf(parseJson(readIfPresent(join(places.control, name))?.toString() ?? ''));

async function write(places: Places, name: string, value: Request | Status): Promise<void> {
  const path = join(places.control, name);
  const staged = `${path}.${process.pid}`;
  writeFileSync(staged, JSON.stringify(value), { mode: 0o600 });
  await retry(
    () => {
      renameSync(staged, path);
    },
    (error, count) => {
      // Windows refuses to replace a file while the other side reads it.
      if (systemCode(error) !== 'EPERM' || count > 20) throw error;
      return pause();
    },
  );
}

export function readRequest(places: Places): Request | undefined {
  const { id, action: text } = read(places, REQUEST);
  const action = ACTIONS.find((each) => each === text);
  return typeof id === 'string' && action !== undefined ? { id, action } : undefined;
}

export const writeStatus = (places: Places, status: Status): Promise<void> =>
  write(places, STATUS, status);

/** Forgets what an earlier supervisor was asked and has reported. */
export function clearControl(places: Places): void {
  for (const name of [REQUEST, STATUS]) rmSync(join(places.control, name), { force: true });
}

/** Resolves when the supervisor and all its members have exited. */
export async function endSupervisor(home: string): Promise<void> {
  while (isSupervised(home)) {
    rmSync(keepRunningPath(home), { force: true });
    await pause();
  }
}

/** `log` completes the sentence "Its log is …". */
export function supervisedService(home: string, places: Places, log: string): Service {
  const status = (field: keyof Status): string | undefined => textIn(read(places, STATUS)[field]);
  const ask = async (action: Request['action']): Promise<void> => {
    if (!isSupervised(home)) return;
    const id = randomUUID();
    await write(places, REQUEST, { id, action });
    while (status('requestId') !== id && isSupervised(home)) {
      if (readRequest(places)?.id !== id) {
        throw failure('another command has stopped or started this member meanwhile');
      }
      await pause();
    }
  };
  return {
    isAvailable: () => isSupervised(home),
    currentRun: () => (isSupervised(home) ? status('run') : undefined),
    restart: () => ask('restart'),
    forceNewCluster: () => ask('force-new-cluster'),
    stop: () => ask('stop'),
    describeExit: () => `Its log is ${log}.\n${status('exitReason') ?? ''}`.trim(),
    lastFailure: () =>
      isSupervised(home) && status('run') === undefined ? status('exitReason') : undefined,
    daemon: () =>
      isSupervised(home) ? readIfPresent(keepRunningPath(home))?.toString() : undefined,
  };
}
