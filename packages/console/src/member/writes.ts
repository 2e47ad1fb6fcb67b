/** The console's writes. Each is guarded by what the user has seen. */
import { del, when } from '@kv/client/browser';
import {
  applyAtomically,
  applyPlan,
  scan,
  spanOfPrefix,
  within,
  type AtomicResult,
  type LeftStep,
  type Outcome,
  type Span,
  type Step,
} from '@kv/ctl/browser';
import { escaped } from '../data/bytes.js';
import { counted, countText } from '../data/format.js';
import { kubernetesPrefix } from './kubernetes-prefix.js';
import { InDoubt, Outdated, problemText, reasonText } from './problems.js';
import { selectorOf } from './reads.js';
import type { Session } from './session.js';

const LEFT_KEYS_NAMED = 3;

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
      throw new Outdated(`${reasonText(result.error)} Nothing was written.`);
    case 'tooLarge':
      throw new Error(`${reasonText(result.error)} Nothing was written.`);
    case 'unknown':
      // The member may have responded: a full store reports an error even for a write that it has applied.
      throw new InDoubt(`${problemText(result.error)} Check before you try again.`);
    case 'undecided':
      throw new InDoubt(
        'The response was lost, so the change may or may not have been written. Check before you try again.',
      );
  }
}

/**
 * Throws an error that says what was and was not written, unless the run has made all of its steps. With `describe`, which gives a sentence
 * about a key, the error also names the first keys that were left.
 */
export function requireComplete(
  { written, left, uncertain, remaining, failure }: Outcome,
  describe?: (left: LeftStep) => string,
): void {
  const total = written + left.length + uncertain.length + remaining;
  if (written === total) return;
  const reason = failure === undefined ? '' : `${reasonText(failure.error)} `;
  const unknown = uncertain.length + left.filter((each) => each.mayBeWritten === true).length;
  const doubt = unknown > 0 ? ` Another ${counted(unknown, 'key')} may have been written.` : '';
  const named = describe === undefined ? [] : left.slice(0, LEFT_KEYS_NAMED).map(describe);
  const keys = named.map((sentence) => ` ${sentence}`).join('');
  if (written === 0) {
    const none = `${counted(unknown, 'key')} of ${countText(total)} may have been written.`;
    throw new Error(reason + (unknown > 0 ? none : 'Nothing was written.') + keys);
  }
  const share = `${countText(written)} of ${counted(total, 'key')}`;
  throw new Error(
    `${reason}Only ${share} ${written === 1 ? 'was' : 'were'} written.${doubt}${keys}`,
  );
}

/**
 * Deletes a span, unless one of its keys was written after `revision`. That takes one revision, or one for each object if the span holds
 * objects of Kubernetes. Resolves with the number of deleted keys, or with undefined if it has deleted none for that reason.
 */
export async function deleteSpan(
  session: Session,
  span: Span,
  revision: bigint,
): Promise<number | undefined> {
  const keys = selectorOf(span);
  try {
    if (await holdsKubernetes(session, span)) return await deleteEach(session, span, revision);
    const result = await session.client.txn
      .if(when.modRevision(keys, '<', Number(revision) + 1))
      .then(del(keys))
      .commit();
    return result.succeeded ? result.results[0].deleted : undefined;
  } finally {
    session.refresh();
  }
}

async function holdsKubernetes({ store }: Session, span: Span): Promise<boolean> {
  const prefix = kubernetesPrefix();
  const [shared] = prefix === '' ? [] : within([spanOfPrefix(prefix)], span);
  return shared !== undefined && (await store.page(shared, 0n, 1, true)).pairs.length > 0;
}

async function deleteEach(
  { store }: Session,
  span: Span,
  revision: bigint,
): Promise<number | undefined> {
  const steps: Step[] = [];
  for await (const pair of scan(store, span, (await store.head(span)).revision, true)) {
    if (pair.modRevision > revision) return undefined;
    steps.push({ key: pair.key, guard: pair.modRevision, before: pair, after: undefined });
  }
  const options = { policy: 'fail', kubernetesPrefix: kubernetesPrefix() } as const;
  requireComplete(
    await applyPlan(store, steps, options),
    ({ step }) => `${escaped(step.key)} changed meanwhile.`,
  );
  return steps.length;
}
