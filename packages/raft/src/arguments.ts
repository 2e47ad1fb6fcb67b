/** Internal entry point. Checks the types of the values that an application passes to Raft or to its log. Each function throws a TypeError that names the field. */
import {
  checkArray,
  checkBigint,
  checkBytes,
  checkChoice,
  checkCounter,
  checkObject,
  wrongArgument,
} from '@kv/wire';
import type { ConfChange, ConfChangeSingle, ConfChangeV2 } from './conf-change.js';
import type { Message } from './message.js';
import type { ConfState, Entry, HardState, NodeId, Snapshot, SnapshotMeta } from './types.js';

const ENTRY_TYPES = ['normal', 'confChange', 'confChangeV2'];
const CHANGE_TYPES = ['addNode', 'removeNode', 'updateNode', 'addLearnerNode'];
const TRANSITIONS = ['auto', 'jointImplicit', 'jointExplicit'];

export function checkEntries(entries: readonly Entry[]): void {
  checkArray(entries, 'entries');
  for (const entry of entries) checkEntry(entry);
}

export function checkEntry(entry: Entry): void {
  checkObject(entry, 'entry');
  checkCounter(entry.index, 'entry.index');
  checkCounter(entry.term, 'entry.term');
  checkChoice(entry.type, 'entry.type', ENTRY_TYPES);
  checkBytes(entry.data, 'entry.data');
}

export function checkHardState(hardState: HardState): void {
  checkObject(hardState, 'hardState');
  checkCounter(hardState.term, 'hardState.term');
  checkBigint(hardState.vote, 'hardState.vote');
  checkCounter(hardState.commit, 'hardState.commit');
}

export function checkConfState(confState: ConfState): void {
  checkObject(confState, 'confState');
  for (const field of ['voters', 'learners', 'votersOutgoing', 'learnersNext'] as const) {
    checkArray(confState[field], `confState.${field}`);
    for (const id of confState[field]) checkBigint(id, `each of confState.${field}`);
  }
}

export function checkSnapshotMeta(meta: SnapshotMeta): void {
  checkObject(meta, 'meta');
  checkCounter(meta.index, 'meta.index');
  checkCounter(meta.term, 'meta.term');
  checkConfState(meta.confState);
}

export function checkSnapshot(snapshot: Snapshot): void {
  checkObject(snapshot, 'snapshot');
  checkBytes(snapshot.data, 'snapshot.data');
  checkSnapshotMeta(snapshot.meta);
}

export function checkPeers(
  peers: readonly { readonly id: NodeId; readonly context: Uint8Array }[],
): void {
  checkArray(peers, 'peers');
  for (const peer of peers) {
    checkObject(peer, 'each of peers');
    checkBigint(peer.id, 'peer.id');
    if (peer.id <= 0n) throw wrongArgument('peer.id', 'above 0n', peer.id);
    checkBytes(peer.context, 'peer.context');
  }
}

export function checkConfChange(change: ConfChange | ConfChangeV2): void {
  checkObject(change, 'change');
  if ('changes' in change) {
    checkChoice(change.transition, 'change.transition', TRANSITIONS);
    checkArray(change.changes, 'change.changes');
    for (const single of change.changes) checkSingleChange(single);
  } else {
    checkSingleChange(change);
    checkBigint(change.id, 'change.id');
  }
  checkBytes(change.context, 'change.context');
}

function checkSingleChange(change: ConfChangeSingle): void {
  checkObject(change, 'change');
  checkChoice(change.type, 'change.type', CHANGE_TYPES);
  checkBigint(change.nodeId, 'change.nodeId');
}

/** Accepts every result of `decodeMessage`. It refuses, for example, a message that has travelled as JSON. */
export function checkMessageFields(message: Message): void {
  checkObject(message, 'message');
  checkMessageBody(message);
  checkBigint(message.from, 'message.from');
  checkBigint(message.to, 'message.to');
  checkCounter(message.term, 'message.term');
}

function checkMessageBody(message: Message): void {
  switch (message.type) {
    case 'MsgApp':
      checkPosition(message);
      checkCounter(message.commit, 'message.commit');
      checkEntries(message.entries);
      return;
    case 'MsgAppResp':
      checkPosition(message);
      checkCounter(message.rejectHint, 'message.rejectHint');
      return;
    case 'MsgProp':
      checkEntries(message.entries);
      return;
    case 'MsgVote':
    case 'MsgPreVote':
      checkPosition(message);
      return;
    case 'MsgSnap':
      checkSnapshot(message.snapshot);
      return;
    case 'MsgHeartbeat':
      checkCounter(message.commit, 'message.commit');
      checkBytes(message.context, 'message.context');
      return;
    case 'MsgReadIndexResp':
      checkCounter(message.index, 'message.index');
      checkBytes(message.context, 'message.context');
      return;
    case 'MsgHeartbeatResp':
    case 'MsgReadIndex':
      checkBytes(message.context, 'message.context');
      return;
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
    case 'MsgTransferLeader':
    case 'MsgTimeoutNow':
      return;
    default:
      throw wrongArgument('message', 'a Raft message, as from decodeMessage', message);
  }
}

function checkPosition(message: { readonly index: number; readonly logTerm: number }): void {
  checkCounter(message.index, 'message.index');
  checkCounter(message.logTerm, 'message.logTerm');
}
