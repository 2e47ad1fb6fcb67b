/**
 * Automatic compaction of the store's history, by age or by number of revisions. Only the leader proposes these
 * compactions.
 */
import type { Clock, Logger, TaskDeadline } from '@kv/base';
import { assertNever } from '@kv/wire';
import { RequestField } from '../../requests/entry-codec.js';
import { encodeCompact } from '../../requests/state-codec.js';
import type { AutoCompaction } from '../../ports/member-config.js';
import type { Proposer } from '../../replication/proposer.js';
import type { AutoCompactor, CompactorPorts } from './compactor.js';
import { EagerCompactor } from './eager.js';
import { PeriodicCompactor } from './periodic.js';
import { RevisionCompactor } from './revision.js';

/** Each compactor makes at least three attempts in this time. */
const OVERDUE_MS = 15 * 60_000;

export interface AutoCompactorParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly deadline: TaskDeadline;
  readonly proposer: Proposer;
  readonly currentRevision: () => number;
  readonly compactRevision: () => number;
  readonly isLeader: () => boolean;
}

export function autoCompactor(setting: AutoCompaction, parts: AutoCompactorParts): AutoCompactor {
  const ports: CompactorPorts = {
    clock: parts.clock,
    currentRevision: parts.currentRevision,
    isLeader: parts.isLeader,
    compact: (revision, done) => {
      parts.deadline.expectWithin(OVERDUE_MS);
      compact(parts, revision, (compacted) => {
        if (compacted) parts.deadline.clear();
        else parts.deadline.failed();
        done(compacted);
      });
    },
  };
  switch (setting.mode) {
    case 'off':
      return { start: () => undefined, close: () => undefined };
    case 'periodic':
      return new PeriodicCompactor(setting.retentionMs, ports);
    case 'revision':
      return setting.isEager === true
        ? new EagerCompactor(setting.retentionRevisions, ports, parts.compactRevision)
        : new RevisionCompactor(setting.retentionRevisions, ports);
    default:
      return assertNever(setting, 'a compaction has a known mode');
  }
}

function compact(
  { proposer, logger }: AutoCompactorParts,
  revision: number,
  done: (compacted: boolean) => void,
): void {
  logger.log('info', 'starting auto compaction', { revision });
  proposer.propose(proposer.draft(RequestField.compact, encodeCompact(revision)), {
    applied: (outcome) => {
      const compacted =
        outcome.type === 'compact' ||
        (outcome.type === 'rejected' && outcome.reason === 'compacted');
      logger.log(
        compacted ? 'info' : 'warn',
        compacted ? 'completed auto compaction' : 'failed auto compaction',
        { revision },
      );
      done(compacted);
    },
    failed: (failure) => {
      logger.log('warn', 'failed auto compaction', { revision, error: failure });
      done(false);
    },
  });
}
