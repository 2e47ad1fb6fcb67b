/**
 * The transport interface, for programs that bring their own transport. `@kv/testing` uses it to connect within one
 * process.
 */
export { PulledStream, StatusError } from '@kv/rpc/client';

export type {
  CallOptions,
  Channel,
  ChannelOptions,
  ChannelState,
  Endpoint,
  StatusErrorOptions,
  StreamCall,
  StreamControl,
  TcpAddress,
  TlsOptions,
  Transport,
  UnixAddress,
} from '@kv/rpc/client';
