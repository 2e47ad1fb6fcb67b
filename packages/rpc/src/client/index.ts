/** The client's half of gRPC: connections that carry calls, bytes in and bytes out. Nothing of the server's half is loaded. */
export { realTime } from '../clock.js';
export { RpcCode } from '../errors.js';
export { ConnectionError } from './connection-error.js';
export type { ConnectionErrorCode } from './connection-error.js';
export type { LinkSocket } from './link.js';
export type {
  CallOptions,
  Channel,
  ChannelOptions,
  ChannelState,
  Endpoint,
  LargeResponseListener,
  StreamCall,
  TcpAddress,
  TlsOptions,
  Transport,
  UnixAddress,
} from './port.js';
export { PulledStream } from './pulled-stream.js';
export type { StreamControl } from './pulled-stream.js';
export { StatusError } from './status-error.js';
export type { StatusErrorOptions } from './status-error.js';
export {
  explainFailure,
  proxyAwareTransport,
  socketTransport,
  tlsMistake,
  tlsProblem,
  wireTransport,
} from './transport.js';
