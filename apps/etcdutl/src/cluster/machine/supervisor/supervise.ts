/** Runs members where there is no systemd. The supervisor starts a member only when a command, or its own caller, asks for that. */
import { existsSync, writeFileSync } from 'node:fs';
import { errorOf } from '@kv/base';
import { withSignalListener } from '@kv/base/signals';
import { failure } from '../../../utility.js';
import { tryLock } from '../files.js';
import { pause, type Print } from '../machine.js';
import { clearControl, keepRunningPath, lockPath } from './control.js';
import { keepMember } from './keep-member.js';
import type { Launch } from './member-process.js';
import { ownPrograms } from './other-programs.js';

export interface Supervision {
  readonly home: string;
  /** Lists the machines. It is called repeatedly, because the practice cluster can grow. */
  readonly launches: () => readonly Launch[];
  /** Runs once the supervisor takes requests. If it fails, the supervisor ends with its error. */
  readonly begin: () => Promise<void> | void;
  readonly print: Print;
}

/** A command that tests whether a supervisor runs holds the lock for a moment, so one failure to get it proves nothing. */
async function lockHome(home: string): Promise<Disposable> {
  for (let count = 0; count < 3; count++) {
    const lock = tryLock(lockPath(home));
    if (lock !== undefined) return lock;
    await pause();
  }
  throw failure(`another kvutl already runs the members of ${home}`);
}

/** Resolves after a signal or `endSupervisor`, when all members have exited. */
export async function supervise({ home, launches, begin, print }: Supervision): Promise<void> {
  const ending = new AbortController();
  let firstError: Error | undefined;
  const fail = (error: unknown): void => {
    // What fails after the end has begun, such as the wait for a member, fails because of it.
    if (!ending.signal.aborted) firstError = errorOf(error);
    ending.abort();
  };
  const onSignal = (): 'later' => {
    ending.abort();
    return 'later';
  };
  let begun: Promise<void> | undefined;
  await withSignalListener(onSignal, async () => {
    using _lock = await lockHome(home);
    writeFileSync(keepRunningPath(home), ownPrograms());
    for (const { places } of launches()) clearControl(places);
    begun = Promise.resolve().then(begin).catch(fail);
    const kept = new Map<string, Promise<void>>();
    try {
      while (!ending.signal.aborted && existsSync(keepRunningPath(home))) {
        for (const launch of launches().filter(({ places }) => !kept.has(places.control))) {
          kept.set(launch.places.control, keepMember(launch, ending.signal, print).catch(fail));
        }
        await pause();
      }
    } finally {
      ending.abort();
      await Promise.all(kept.values());
    }
  });
  await begun;
  if (firstError !== undefined) throw firstError;
}
