/** Handles one message: it compares the terms (Raft §5.1), and then dispatches the message to its protocol. */
import type { Core } from './core.js';
import {
  handleVoteRequest,
  handleVoteResponse,
  isProtectedFrom,
  refuseEarlierPreVote,
  startElection,
} from './election.js';
import { handleAppend, handleHeartbeat, handleSnapshot } from './follower.js';
import { assertNever } from './invariant.js';
import type { Message, MsgApp, MsgHeartbeat, MsgSnap, MsgTimeoutNow } from './message.js';
import { propose } from './proposal.js';
import { handleReadIndex } from './read-index.js';
import { handleAppendResponse, handleHeartbeatResponse } from './responses.js';
import { becomeFollower, followNobody } from './roles.js';
import { handleTransfer } from './transfer.js';
import { toIndex, toTerm } from './types.js';

/** Handles a message that has passed `checkMessage`. */
export function step(core: Core, message: Message): void {
  if (message.term > core.term) {
    if (!enterLaterTerm(core, message)) return;
  } else if (message.term < core.term && message.term !== 0) {
    handleEarlierTerm(core, message);
    return;
  }
  dispatch(core, message);
}

/** Returns whether the message is to be handled. */
function enterLaterTerm(core: Core, message: Message): boolean {
  switch (message.type) {
    case 'MsgPreVote':
      // A pre-vote is for a term that has not begun, so we do not enter it.
      return !isProtectedFrom(core, message);
    case 'MsgVote':
      if (isProtectedFrom(core, message)) return false;
      break;
    case 'MsgPreVoteResp':
      // A granted pre-vote carries the term that we asked about. A rejection carries the term of the member that
      // rejected it.
      if (!message.reject) return true;
      break;
    default:
      break;
  }
  core.observe({
    type: 'higherTermReceived',
    at: core.id,
    term: core.term,
    message: message.type,
    from: message.from,
    messageTerm: message.term,
  });
  if (isFromLeader(message)) becomeFollower(core, message.term, message.from);
  else followNobody(core, message.term);
  return true;
}

function isFromLeader(message: Message): message is MsgApp | MsgHeartbeat | MsgSnap {
  return message.type === 'MsgApp' || message.type === 'MsgHeartbeat' || message.type === 'MsgSnap';
}

/**
 * Handles a message from an earlier term, which is usually ignored. With check quorum or pre-vote, however, the leader
 * of an earlier term gets a response with our term. A member that was partitioned cannot depose that leader by requesting votes, so
 * without this response it could neither follow the leader nor be elected.
 */
function handleEarlierTerm(core: Core, message: Message): void {
  const { checkQuorum, preVote } = core.config;
  if ((checkQuorum || preVote) && (message.type === 'MsgHeartbeat' || message.type === 'MsgApp')) {
    core.send({
      type: 'MsgAppResp',
      from: core.id,
      to: message.from,
      term: core.term,
      index: toIndex(0),
      reject: false,
      rejectHint: toIndex(0),
      logTerm: toTerm(0),
    });
  } else if (message.type === 'MsgPreVote') {
    refuseEarlierPreVote(core, message);
  } else {
    core.observe({
      type: 'lowerTermIgnored',
      at: core.id,
      term: core.term,
      message: message.type,
      from: message.from,
      messageTerm: message.term,
    });
  }
}

function dispatch(core: Core, message: Message): void {
  switch (message.type) {
    case 'MsgVote':
    case 'MsgPreVote':
      handleVoteRequest(core, message);
      return;
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
      if (core.role === 'preCandidate' || core.role === 'candidate') {
        handleVoteResponse(core, message);
      }
      return;
    case 'MsgApp':
      if (follow(core, message)) handleAppend(core, message);
      return;
    case 'MsgHeartbeat':
      if (follow(core, message)) handleHeartbeat(core, message);
      return;
    case 'MsgSnap':
      if (follow(core, message)) handleSnapshot(core, message);
      return;
    case 'MsgAppResp':
    case 'MsgHeartbeatResp':
      handleAnswer(core, message);
      return;
    case 'MsgTimeoutNow':
      handleTimeoutNow(core, message);
      return;
    case 'MsgTransferLeader':
      handleTransfer(core, message.from);
      return;
    case 'MsgProp':
      propose(core, message.from, message.entries);
      return;
    case 'MsgReadIndex':
      handleReadIndex(core, message);
      return;
    case 'MsgReadIndexResp':
      if (core.role === 'follower') {
        core.readStates.push({ index: message.index, context: message.context });
      }
      return;
    default:
      assertNever(message);
  }
}

/** Follows the sender, which is the leader of our term. Returns false on a leader, because a term has only one. */
function follow(core: Core, message: MsgApp | MsgHeartbeat | MsgSnap): boolean {
  switch (core.role) {
    case 'leader':
      return false;
    case 'preCandidate':
    case 'candidate':
      becomeFollower(core, message.term, message.from);
      return true;
    case 'follower':
      core.electionElapsed = 0;
      core.leader = message.from;
      return true;
  }
}

function handleAnswer(
  core: Core,
  message: Extract<Message, { type: 'MsgAppResp' | 'MsgHeartbeatResp' }>,
): void {
  if (core.role !== 'leader') return;
  const progress = core.tracker.get(message.from);
  if (progress === undefined) {
    core.observe({ type: 'noProgress', at: core.id, from: message.from });
  } else if (message.type === 'MsgAppResp') {
    handleAppendResponse(core, progress, message);
  } else {
    handleHeartbeatResponse(core, progress, message);
  }
}

/**
 * The leader is transferring leadership to us. No pre-vote is needed, because its message shows that we are not
 * partitioned.
 */
function handleTimeoutNow(core: Core, message: MsgTimeoutNow): void {
  const campaigns = core.role === 'follower';
  const { id: at, term } = core;
  if (core.role === 'leader') return;
  core.observe({ type: 'timeoutNowReceived', at, term, from: message.from, campaigns });
  if (campaigns) startElection(core, 'transfer');
}
