/**
 * Notices that the WAL was deleted or moved while the member runs. The member could go on writing to its open files, but it would
 * acknowledge entries that no restart finds again.
 */
import { logExists } from '@kv/wal';
import { DamageError } from '../../ports/errors.js';
import type { MemberContext } from '../context.js';

const CHECK_MS = 1000;

export class LogPresence {
  readonly #context: MemberContext;
  #checkedMs = -Infinity;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  tick(nowMs: number): void {
    if (nowMs - this.#checkedMs < CHECK_MS) return;
    this.#checkedMs = nowMs;
    if (!this.#isGone()) return;
    const { storage, fail } = this.#context;
    fail(
      new DamageError('log', `the log in ${storage.dirs.walDir} was deleted while the member ran`),
    );
  }

  #isGone(): boolean {
    const { storage, ports } = this.#context;
    try {
      return !logExists(storage.dirs.walDir, ports.fileSystem);
    } catch {
      // A directory that cannot be read, for example for lack of file descriptors, may well be there.
      return false;
    }
  }
}
