/** Gets the operator's word before `recover` gives up a machine or a write. */
import { failure, Hint } from '../../utility.js';
import type { Draft } from '../folder/draft.js';
import { isYes, type Operator } from '../model/operator.js';
import type { Unexamined } from '../plan/unexamined.js';

export interface Asking {
  readonly operator: Operator;
  /** The arguments that repeat this command, without the folder, `--dry-run` and `--yes`. */
  readonly args: readonly string[];
}

const listed = (machines: readonly Unexamined[]): string =>
  machines.map(({ name }) => name).join(', ');

export const commandWithout = (
  draft: Draft,
  { args }: Asking,
  unnamed: readonly Unexamined[],
): string =>
  draft.command('recover', ...args, ...unnamed.flatMap(({ name }) => ['--without', name]));

/** A prompt does not do here, because the operator may have begun the command in the belief that those machines are down. */
export function quorumIsAlive(draft: Draft, asking: Asking, unnamed: readonly Unexamined[]): Error {
  const fact = 'a quorum is alive, because the backup still grows. So nothing was changed';
  if (unnamed.length === 0) {
    return failure(
      fact,
      new Hint(
        'the cluster runs on machines that this folder does not have. Use the current copy of the folder, or stop those members. If they have only just stopped, repeat the command.',
      ),
    );
  }
  return failure(
    fact,
    new Hint(
      `the cluster probably serves on ${listed(unnamed)}, so repair the network or the login instead of recovering. Only to stop that cluster and lose its last writes, run \`${commandWithout(draft, asking, unnamed)}\`.`,
    ),
  );
}

/** Throws if `confirm` could not succeed. It comes before the checks, which may take long. */
export function requireWayToConsent(
  draft: Draft,
  asking: Asking,
  unnamed: readonly Unexamined[],
): void {
  const { hasAgreed, ask } = asking.operator;
  if (!hasAgreed && ask !== undefined) return;
  if (unnamed.length > 0) {
    throw failure(
      `${listed(unnamed)} could not be examined, and may have newer writes or still serve. So nothing was changed`,
      new Hint(
        `if you can reach such a machine again, do so, and repeat the command. Only if you know that it is lost, name it: \`${commandWithout(draft, asking, unnamed)} --yes\`.`,
      ),
    );
  }
  if (hasAgreed) return;
  throw failure(
    'writes may be lost, so nothing was changed',
    new Hint('to accept this plan, add --yes.'),
  );
}

/** Throws unless the operator accepts the plan that was printed, and types the name of each machine that the command line does not name. */
export function confirm({ hasAgreed, ask }: Operator, unnamed: readonly Unexamined[]): void {
  if (hasAgreed && unnamed.length === 0) return;
  for (const { name, place } of unnamed) {
    const question = `${name} on ${place} could not be examined. If it is lost, type its name to give it up: `;
    if (ask?.(question).trim() !== name)
      throw failure(`${name} was not given up, so nothing was changed`);
  }
  if (!isYes(ask?.('Go on? [y/N] ') ?? '')) throw failure('nothing was changed');
}
