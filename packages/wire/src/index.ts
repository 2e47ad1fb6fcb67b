/** What every other package stands on: bytes of protobuf, brands, assertions, and the form of error classes. */
export {
  checkArray,
  checkBigint,
  checkBytes,
  checkChoice,
  checkCounter,
  checkFunction,
  checkInt64,
  checkKey,
  checkKeyRange,
  checkLimits,
  checkMethods,
  checkNumber,
  checkObject,
  checkString,
  checkWhole,
  copyBytes,
  isBytes,
  wrongArgument,
} from './arguments.js';
export type { Brand } from './brand.js';
export { decodeText, encodeText, fromByteString, toByteString } from './byte-string.js';
export { DeferredError } from './deferred-error.js';
export { readEndpoint, withLocalHost } from './endpoint.js';
export { brandError, CodedError } from './errors.js';
export { Heap, NO_SLOT } from './heap.js';
export type { HeapItem } from './heap.js';
export { assertNever, brokenFact, invariant, InvariantError, unreachable } from './invariant.js';
export { LinkedList } from './linked-list.js';
export type { Link } from './linked-list.js';
export { partitionPoint } from './partition-point.js';
export { prefixEnd } from './prefix-end.js';
export { logBlockOf, markLogBlock, SHARED_VALUE_BYTES_MIN } from './log-blocks.js';
export { messagesNestedMax, WireReader } from './reader.js';
export { isSecretName, redactUrls } from './redact.js';
export { systemLimitOf, withSystemLimit } from './system-limits.js';
export { collectSpecimens, offerSpecimen } from './specimens.js';
export {
  halvesSize,
  lengthFieldSize,
  tagOf,
  varint64Size,
  varintSize,
  WireType,
  writeHalves,
  writeLengthPrefix,
  writeVarint,
  writeVarint64,
} from './varint.js';
export { compareBytes } from './compare-bytes.js';
export { keyFromText, keyToText } from './text-keys.js';
export { refuseUtf16, textOfFile, utf8Decoder, utf8Encoder } from './utf8.js';
export { WireError } from './wire-error.js';
export type { WireErrorCode } from './wire-error.js';
export { WireWriter } from './writer.js';
export { GrpcCode } from './grpc-code.js';
