export { RpcCode, RpcError } from './errors.js';
export { Http2Transport } from './server/http2-transport.js';
export type {
  Metadata,
  Method,
  PartialReply,
  Peer,
  Service,
  StreamCall,
  StreamHandler,
  UnaryCall,
  UnaryHandler,
} from './server/handler.js';
export { StreamCallWrapper, UnaryCallWrapper } from './server/call-wrappers.js';
export { TransportCall } from './server/transport-call.js';
export { Routes } from './server/grpc/routes.js';
export { consume } from './server/consume.js';
export { openStreamAccount } from './server/budget/stream-account.js';
export { StreamBuffer } from './server/stream-buffer.js';
export type { ResponseParts } from './server/in-process/parted-unary.js';
export { replyInParts } from './server/partial-reply.js';
export { InProcessCalls } from './server/in-process/calls.js';
export type { InProcessCallsOptions } from './server/in-process/calls.js';
export type { InProcessOptions } from './server/in-process/call.js';
export type { CallerStream } from './server/in-process/stream.js';
export { CallForwarder } from './server/forwarding/call-forwarder.js';
export { CallReceiver } from './server/forwarding/call-receiver.js';
export { describeServices } from './server/forwarding/service-description.js';
export type { ServiceDescription } from './server/forwarding/service-description.js';
export { remoteAddressOf } from './server/socket-address.js';
export { warmUp } from './server/warm-up.js';
export type { WarmUpMethod, WarmUpOptions } from './server/warm-up.js';
export { systemAuthorities } from './tls/system-authorities.js';
export { pemOf } from './tls/pem.js';
export { der, readDer, Tag } from './tls/der.js';
export { freeBytes, singleUse } from './http2/single-use.js';
export { NumberTable } from './server/number-table.js';
export type { WebHandler, WebRequest } from './server/web/web-request.js';
export type {
  Backlog,
  CallType,
  MethodObserver,
  Transport,
  TransportLimits,
  TransportOptions,
} from './server/transport.js';
export { EMPTY_SESSION } from './http2/empty-session.js';
export { firstRequestPath, hasEmptySettings } from './server/first-request.js';
export { isOperatorGreeting } from './http2/operator-setting.js';
