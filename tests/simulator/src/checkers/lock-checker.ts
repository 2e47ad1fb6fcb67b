/**
 * Checks that a lock has one holder and an election has one leader, by comparing each response that names a holder with
 * the log. Among the keys with the lock's prefix, the one that was created first holds the lock until it is deleted.
 */
import type { KeyValue } from '@kv/proto';
import type { LockAnswer } from '../history.js';
import { promised } from '../violation.js';
import { keyText } from './key-model.js';
import type { LogChecker } from './log-checker.js';

/** Checks every response that named a lock's holder. `line` is the prefix of the lock's keys, and ends with a slash. */
export function checkLocks(answers: readonly LockAnswer[], log: LogChecker, line: string): void {
  for (const answer of answers) {
    const revision = answer.orLater ? lastOf(answer, log) : answer.revision;
    const holder = holderAt(revision, log, line);
    promised(holder?.key === answer.key, 'linearizability', () => {
      const others = holder === undefined ? 'nobody has it' : `${holder.key} has it`;
      return `${answer.who} was told that ${answer.key} has ${line} at revision ${revision}, when ${others}`;
    });
  }
}

/**
 * Returns the last revision before the response arrived at which the key created at `revision` still existed. A key
 * that becomes the holder stays the holder until it is deleted, so it is enough to check that revision.
 */
function lastOf({ key, revision, returnedMs }: LockAnswer, log: LogChecker): number {
  let last = revision;
  for (;;) {
    const next = last + 1;
    if ((log.firstMsOf(next) ?? Infinity) > returnedMs) return last;
    if (log.model.keys.get(key, next)?.createRevision !== BigInt(revision)) return last;
    last = next;
  }
}

function holderAt(
  revision: number,
  { model }: LogChecker,
  line: string,
): { readonly key: string } | undefined {
  const standing = model.keys.list(line, `${line.slice(0, -1)}0`, revision);
  const first = standing.reduce<KeyValue | undefined>(
    (found, kv) => (found === undefined || kv.createRevision < found.createRevision ? kv : found),
    undefined,
  );
  return first && { key: keyText(first.key) };
}
