/**
 * Encodes and decodes the messages of etcd-io/raft v3.7 (raftpb), which are wire-compatible with all releases of etcd
 * 3.
 *
 * A decoded value refers to the bytes that it was decoded from, without copying them. Unknown fields are skipped. Bytes
 * that are not the expected message, or that hold a number outside its range, cause `RaftError('malformed')`.
 */
export { decodeEntry, decodeHardState, encodeEntry, encodeHardState } from './codec/entry.js';
export {
  decodeConfChange,
  decodeConfChangeV2,
  decodeConfState,
  decodeSnapshot,
  encodeConfChange,
  encodeConfChangeV2,
  encodeConfState,
  encodeSnapshot,
} from './codec/conf.js';
export { decodeMessage, encodeMessage } from './codec/message.js';
