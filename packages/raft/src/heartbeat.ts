/** The leader's heartbeat (Raft §5.2), which also carries the commit index and confirms reads. */
import type { Core } from './core.js';

/** Sends a heartbeat to all members. Their responses confirm the pending reads. */
export function broadcastHeartbeat(core: Core): void {
  const context = core.reads.context();
  const { committed } = core.log;
  for (const [to, progress] of core.tracker.members) {
    if (to === core.id) continue;
    // The commit index must not exceed what the member is known to have, because its log may differ beyond that.
    const commit = progress.match < committed ? progress.match : committed;
    core.send({ type: 'MsgHeartbeat', from: core.id, to, term: core.term, commit, context });
    progress.sentCommit(commit);
  }
}
