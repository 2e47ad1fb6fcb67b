/** Lets a test observe an offline operation, and interrupt it before any of its steps. */
import { AsyncLocalStorage } from 'node:async_hooks';

/** A phase of the procedure that is about to begin, or a change to the file system that is about to be made. */
export interface Step {
  readonly call:
    | 'check'
    | 'build'
    | 'verify'
    | 'mkdir'
    | 'copy'
    | 'write'
    | 'sync'
    | 'rename'
    | 'remove';
  readonly path: string;
  /** The target of a rename or a copy. */
  readonly to?: string;
}

/**
 * When a step hook throws this error, it acts like SIGKILL: the operation releases its locks and changes nothing more
 * on disk.
 */
export class SimulatedKill extends Error {
  override readonly name: string = 'SimulatedKill';
}

interface Observer {
  readonly hook: (step: Step) => void;
  kill?: SimulatedKill;
}

const observers = new AsyncLocalStorage<Observer>();

/**
 * Runs `work`, and calls `hook` before each step of the offline operations that `work` starts. If the hook throws, that
 * step fails with the hook's error.
 */
export function withStepHook<T>(hook: (step: Step) => void, work: () => Promise<T>): Promise<T> {
  return observers.run({ hook }, work);
}

export function announce(step: Step): void {
  const observer = observers.getStore();
  if (observer === undefined) return;
  if (observer.kill !== undefined) throw observer.kill;
  try {
    observer.hook(step);
  } catch (error) {
    if (error instanceof SimulatedKill) observer.kill = error;
    throw error;
  }
}
