/**
 * Validates incoming messages before they change any state. The rest of the package may assume that a correct member
 * sent them.
 *
 * A rejected message causes a `RaftError`, and leaves the node unchanged.
 */
import { fromConfState } from './confchange/configuration.js';
import type { Core } from './core.js';
import { RaftError } from './errors.js';
import { findSliceFlaw } from './log/log-slice.js';
import type { Message, MsgApp, MsgAppResp, MsgHeartbeat, MsgProp, MsgSnap } from './message.js';
import { decodeChange } from './proposal.js';
import { NONE } from './types.js';

/** Throws `RaftError` with `invalidMessage` or `commitBeyondLog`. */
export function checkMessage(core: Core, message: Message): void {
  if (message.from === NONE) throw refuse(message, 'it has no sender');
  if (message.to !== core.id) throw refuse(message, `it is for ${message.to.toString(16)}`);
  switch (message.type) {
    case 'MsgProp':
      checkProposal(message);
      return;
    case 'MsgReadIndex':
    case 'MsgTransferLeader':
      return;
    case 'MsgApp':
      checkTerm(message);
      checkAppend(message);
      return;
    case 'MsgAppResp':
      checkTerm(message);
      checkAppendResponse(core, message);
      return;
    case 'MsgHeartbeat':
      checkTerm(message);
      checkHeartbeat(core, message);
      return;
    case 'MsgSnap':
      checkTerm(message);
      checkSnapshot(message);
      return;
    case 'MsgVote':
    case 'MsgPreVote':
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
    case 'MsgHeartbeatResp':
    case 'MsgTimeoutNow':
    case 'MsgReadIndexResp':
      checkTerm(message);
      return;
  }
}

/**
 * Throws if the leader's log shows that the group began with fewer members than this node has bootstrapped with. The node regards its
 * first `count` entries, of term 1, as committed. It would therefore reject the leader's entries forever.
 */
export function checkFounder(core: Core, message: Message, count: number): void {
  if (message.type !== 'MsgApp' || message.term < core.term || message.index > count) return;
  const differs =
    message.logTerm > 1 || message.entries.some(({ index, term }) => index <= count && term > 1);
  if (!differs) return;
  throw new RaftError(
    'invalidConfig',
    `the group of leader ${message.from.toString(16)} was not founded by the peers that were passed to bootstrap: ` +
      'start a member that joins with an empty storage, and do not call bootstrap',
  );
}

/** A message without a term would bypass every check of terms. */
function checkTerm(message: Message): void {
  if (message.term === 0) throw refuse(message, 'it has no term');
}

function checkProposal(message: MsgProp): void {
  if (message.entries.length === 0) throw refuse(message, 'it proposes nothing');
  try {
    for (const entry of message.entries) decodeChange(entry);
  } catch (cause) {
    throw refuse(message, 'it has a malformed configuration change', cause);
  }
}

function checkAppend(message: MsgApp): void {
  const prev = { term: message.logTerm, index: message.index };
  const flaw = findSliceFlaw({ term: message.term, prev, entries: message.entries });
  if (flaw !== undefined) throw refuse(message, flaw);
}

/** No member can have entries of our term that we never sent. */
function checkAppendResponse(core: Core, message: MsgAppResp): void {
  if (core.role !== 'leader' || message.term !== core.term || message.reject) return;
  const last = core.log.lastIndex();
  if (message.index > last) {
    throw refuse(message, `it acknowledges ${message.index}, but the log ends at ${last}`);
  }
}

/** A leader tells a member to commit only what that member acknowledged. */
function checkHeartbeat(core: Core, message: MsgHeartbeat): void {
  const last = core.log.lastIndex();
  if (message.term < core.term || message.commit <= last) return;
  throw new RaftError(
    'commitBeyondLog',
    `the leader ${message.from.toString(16)} knows this member to have entry ${message.commit}, but its log ends at ` +
      `${last}: its data was lost or is older than what it acknowledged; remove the member and add it again`,
  );
}

function checkSnapshot(message: MsgSnap): void {
  const { index, term, confState } = message.snapshot.meta;
  if (index === 0 || term === 0) throw refuse(message, 'it carries an empty snapshot');
  if (term > message.term) throw refuse(message, `it is of term ${term} above the message's own`);
  const config = fromConfState(confState);
  if (typeof config === 'string') throw refuse(message, `its configuration is unsound: ${config}`);
}

function refuse(message: Message, why: string, cause?: unknown): RaftError {
  const { type, from, term } = message;
  return new RaftError(
    'invalidMessage',
    `${type} of term ${term} from ${from.toString(16)} is invalid: ${why}`,
    { cause },
  );
}
