/**
 * The low-level client, for tools that use protobuf messages and must start quickly. It loads neither the recipes nor
 * grpc-js.
 */
export { parseEndpoint } from './calls/endpoint.js';
export { KvError } from './calls/errors.js';
export { RawClient } from './calls/raw.js';
export { StatusError } from '@kv/rpc/client';
export { proxyAwareTransport, wireTransport } from '@kv/rpc/client';

export type { Denied, KvErrorCode, NeededPermission, Outcome } from './calls/errors.js';
export type { Freshness } from './calls/freshness.js';
export type { ClientOptions, FailedAttempt } from './calls/options.js';
export type {
  CallMetadata,
  CallSettings,
  ClientStream,
  MessageStream,
  RawCallSettings,
  StreamSettings,
} from './calls/raw.js';
export type { ClientTlsOptions } from './calls/tls-files.js';
export type { TlsOptions, Transport } from '@kv/rpc/client';
