/** Defects for the following simulation. Each removes one premise of the safety argument in `member/src/follow/DESIGN.md`. */
import { eventsIn, Feed, Following, Resumption } from '@kv/member/internals';
import type { PlainDefect } from '../plain-cluster.js';
import { replaced } from '../sabotage.js';

export const followingDefects: readonly PlainDefect[] = [
  {
    // The first event of a revision with several is lost between the watch and the log, so no revision is missing.
    name: 'event-dropped',
    install: () =>
      replaced(
        Feed.prototype,
        'take',
        (take) =>
          function (this: Feed) {
            const events = take.call(this);
            const [first, second] = eventsIn(events);
            const isOfSeveral = first !== undefined && first.modRevision === second?.modRevision;
            return isOfSeveral ? events.subarray(first.end) : events;
          },
      ),
  },
  {
    // The log has the whole revision, but the store gets only its first event.
    name: 'revision-applied-in-part',
    install: () =>
      replaced(
        Following.prototype,
        'write',
        (write) =>
          function (this: Following, txn, events, { start, end }, meter, effects) {
            const [first] = eventsIn(events, start);
            return write.call(this, txn, events, { start, end: first?.end ?? end }, meter, effects);
          },
      ),
  },
  {
    // The follower trusts a source that has reached its revision, without comparing that revision's events.
    name: 'restored-source-followed',
    install: () =>
      replaced(
        Resumption.prototype,
        'compareNewest',
        (compare) =>
          function (this: Resumption, feed) {
            return compare.call(this, feed).catch((error: unknown) => {
              if (!(error instanceof Error) || !error.message.includes('other events')) throw error;
            });
          },
      ),
  },
];
