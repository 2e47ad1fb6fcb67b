/** What the tasks of a follower share, and how they write to its log. */
import { TaskDeadline } from '@kv/base';
import { invariant } from '@kv/wire';
import type { MemberContext } from '../context/context.js';
import { rpcErrorOf } from '../pipeline/status.js';
import {
  encodeJson,
  FOLLOW_CHANGE_FIELD,
  type FollowChange,
  type FollowRecord,
} from '../requests/features/following.js';
import type { Outcome } from '../requests/outcome.js';
import type { RequestField } from '../requests/request-field.js';
import type { SnapshotParts } from './new-store.js';
import type { FollowSettings } from './ports.js';

export interface FollowerParts extends SnapshotParts {
  readonly context: MemberContext;
  readonly settings: FollowSettings;
}

export function recordOf({ context }: FollowerParts): FollowRecord {
  const { record } = context.state.following;
  invariant(record !== undefined, 'a follower has a record');
  return record;
}

export const wallMsOf = ({ clock }: FollowerParts): number => Math.floor(clock.wallMs());

/** Resolves when the entry has been applied. After a rejection, it may still be applied later. */
export function propose(
  { context }: FollowerParts,
  field: RequestField,
  request: Uint8Array,
  isAbandoned?: () => boolean,
): Promise<Outcome> {
  const { proposer } = context.replica;
  return new Promise((resolve, reject) => {
    proposer.propose(proposer.draft(field, request), {
      ...(isAbandoned && { isAbandoned }),
      applied: resolve,
      failed: (failure) => {
        reject(rpcErrorOf(failure));
      },
    });
  });
}

/** The change has no effect once the member has been promoted. */
export async function change(
  parts: FollowerParts,
  changed: FollowChange,
  isAbandoned?: () => boolean,
): Promise<void> {
  await propose(parts, FOLLOW_CHANGE_FIELD, encodeJson(changed), isAbandoned);
}

/** A check is overdue when it has not succeeded for this long beyond its interval. */
export const CHECK_OVERDUE_MS: number = 15 * 60_000;

/** Returns a deadline that holds until the follower stops or is promoted. */
export const checkDeadline = ({ context, signal }: FollowerParts): TaskDeadline =>
  new TaskDeadline('follower-checks', context.ports, () => (signal.aborted ? undefined : 0));
