/** The console's writes. Each is guarded by what the user has seen. */
import { del, when } from '@kv/client/browser';
import { applyAtomically, type AtomicResult, type Span, type Step } from '@kv/ctl/browser';
import { problemText } from './problems.js';
import { selectorOf } from './reads.js';
import type { Session } from './session.js';

/** Makes the steps in one transaction. Resolves with false if a key has changed since it was read, in which case nothing was written. */
export async function writeSteps(session: Session, steps: readonly Step[]): Promise<boolean> {
  try {
    return isWritten(await applyAtomically(session.store, steps));
  } finally {
    session.refresh();
  }
}

function isWritten(result: AtomicResult): boolean {
  switch (result.type) {
    case 'written':
    case 'conflict':
      return result.type === 'written';
    case 'leaseGone':
    case 'tooLarge':
      throw new Error(`${problemText(result.error)} Nothing was written.`);
    case 'unknown':
      // The member may have responded: a full store reports an error even for a write that it has applied.
      throw new Error(`${problemText(result.error)} Check before you try again.`);
    case 'undecided':
      throw new Error(
        'The response was lost, so the change may or may not have been written. Check before you try again.',
      );
  }
}

/** Deletes a span in one revision, unless one of its keys was written after `revision`. */
export async function deleteSpan(session: Session, span: Span, revision: bigint): Promise<boolean> {
  const keys = selectorOf(span);
  try {
    const { succeeded } = await session.client.txn
      .if(when.modRevision(keys, '<', Number(revision) + 1))
      .then(del(keys))
      .commit();
    return succeeded;
  } finally {
    session.refresh();
  }
}
