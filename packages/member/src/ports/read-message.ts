/**
 * Decodes Raft messages from peers. A message that cannot be decoded is reported as the sender's error, and is never
 * fatal to this member.
 */
import { RaftError, type Message } from '@kv/raft';
import { decodeMessage } from '@kv/raft/codec';
import { PeerError } from './peer-errors.js';

/** Decodes a Raft message from a peer. Throws `PeerError('malformed')` if the bytes are invalid. */
export function readMessage(bytes: Uint8Array): Message {
  return reading(() => decodeMessage(bytes));
}

/** Runs a Raft decoder on data from a peer, and converts a `RaftError` into `PeerError('malformed')`. */
export function reading<T>(read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof RaftError) throw new PeerError('malformed', cause.message, { cause });
    throw cause;
  }
}
