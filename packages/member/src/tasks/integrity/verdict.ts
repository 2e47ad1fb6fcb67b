/** Decides from the summaries of one round whether this member's store holds the right data. */
import { hexOf } from '@kv/base';
import type { ContentSummary } from '@kv/mvcc';
import type { MemberId } from '../../ports/ids.js';
import type { Report } from './report.js';

export type Verdict =
  /** A majority of the voters had this member's contents at `index`. */
  | { readonly type: 'agrees'; readonly index: number }
  /** A majority of the voters, which are `majority`, agreed on other contents. */
  | { readonly type: 'differs'; readonly evidence: string; readonly majority: readonly MemberId[] }
  /** A voter had other contents, and there is no majority for either. */
  | { readonly type: 'disputed'; readonly evidence: string }
  /** Too few voters had a comparable summary. */
  | { readonly type: 'unknown' };

/**
 * Returns the verdict at the highest index at which a majority agrees. `reports` has at most one report of each member, and includes `own`.
 * `voters` lists all voters, whether or not they have responded.
 */
export function judge(
  own: Report,
  reports: readonly Report[],
  voters: readonly MemberId[],
): Verdict {
  const counted = reports.filter(({ from }) => voters.includes(from));
  let undecided: Verdict = { type: 'unknown' };
  for (const summary of own.summaries.toSorted((a, b) => b.index - a.index)) {
    const groups = groupByDigest(summary, counted);
    const describe = ([digest, ids]: readonly [string, readonly MemberId[]]): string =>
      `at log index ${summary.index} it has ${summary.digest}, but ${ids.map(hexOf).join(', ')} had ${digest}`;
    const majority = groups.find(([, ids]) => 2 * ids.length > voters.length);
    if (majority?.[0] === summary.digest) return { type: 'agrees', index: summary.index };
    if (majority !== undefined) {
      return { type: 'differs', evidence: describe(majority), majority: majority[1] };
    }
    const other = groups.find(([digest]) => digest !== summary.digest);
    if (other !== undefined) undecided = { type: 'disputed', evidence: describe(other) };
  }
  return undecided;
}

/** Groups the members whose summary is comparable with the given one. */
function groupByDigest(
  { index, basis }: ContentSummary,
  reports: readonly Report[],
): readonly (readonly [digest: string, ids: readonly MemberId[]])[] {
  const groups = new Map<string, readonly MemberId[]>();
  for (const { from, summaries } of reports) {
    const digest = summaries.find((each) => each.index === index && each.basis === basis)?.digest;
    if (digest !== undefined) groups.set(digest, [...(groups.get(digest) ?? []), from]);
  }
  return [...groups];
}
