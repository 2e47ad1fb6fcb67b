/**
 * Handles the reports from storage and the state machine: that entries are durable, a snapshot is installed, or entries
 * are applied.
 */
import { isJoint, toConfState } from './confchange/configuration.js';
import type { Core } from './core.js';
import { switchConfiguration } from './membership.js';
import { propose } from './proposal.js';
import type { StorageAppendResp, StorageApplyResp } from './ready.js';
import { releaseUncommitted } from './replication.js';
import { NO_DATA, type Entry, type LogIndex } from './types.js';

/**
 * Handles the report that storage has finished an append.
 *
 * The entries count as stable only if the term has not changed since. Otherwise a later leader may have replaced some
 * of them, and a pending write may still overwrite them on disk. For example, entry a of term 1 is replaced by b of
 * term 2, and then by a again. When the first write of a is reported, b is about to overwrite it. Ignoring the report
 * loses nothing, because every change of term causes another append, whose report covers all unstable entries.
 */
export function handleAppended(core: Core, response: StorageAppendResp): void {
  if (response.last !== undefined) {
    if (response.term === core.term) {
      core.log.unstable.stableTo(response.last);
    } else {
      core.observe({
        type: 'staleAppendIgnored',
        at: core.id,
        term: core.term,
        responseTerm: response.term,
      });
    }
  }
  if (response.snapshot !== undefined) {
    // Snapshots are of committed state, which does not depend on the term.
    const { index } = response.snapshot.meta;
    core.log.unstable.stableSnapshotTo(index);
    appliedTo(core, index, []);
    if (core.deferredConfig !== undefined) switchConfiguration(core, core.deferredConfig);
    core.deferredConfig = undefined;
  }
}

/** The state machine has applied entries. */
export function handleApplied(core: Core, response: StorageApplyResp): void {
  const last = response.entries.at(-1);
  if (last === undefined) return;
  appliedTo(core, last.index, response.entries);
  releaseUncommitted(core, response.entries);
}

function appliedTo(core: Core, index: LogIndex, entries: readonly Entry[]): void {
  const { log } = core;
  log.appliedTo(index > log.applied ? index : log.applied, entries);
  const { config } = core.tracker;
  if (core.role !== 'leader' || !config.autoLeave || log.applied < core.pendingConfIndex) return;
  if (!isJoint(config)) return;
  // An entry without data is the empty change, which leaves the joint configuration, and which no size limit can
  // refuse. If it is dropped because of a transfer, the next leader proposes it, or we do after the next applied entry.
  const result = propose(core, core.id, [{ type: 'confChangeV2', data: NO_DATA }]);
  const proposed = result.outcome === 'appended';
  core.observe({ type: 'autoLeave', at: core.id, config: toConfState(config), proposed });
}
