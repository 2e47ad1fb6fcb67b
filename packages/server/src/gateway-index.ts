/** Internal entry point. The JSON gateway and the console's files, for `kvctl console`, which serves them in front of a gRPC client instead of a member. */
export { GATEWAY_METHODS } from '@kv/member';
export { gatewayHandler, jsonBytesMax } from './gateway/gateway.js';
export type { GatewayOptions } from './gateway/gateway.js';
export { BIDI_PATHS } from './gateway/routes.js';
export { protocolTokenOf, webSocketListener } from './gateway/websocket.js';
export { notFound, onlyGet, replyJson, replyText } from './http/answers.js';
export { consoleHandler } from './http/console.js';
export type { HttpRequest } from './http/exchange.js';
export { redirect } from './http/paths.js';
export { ReplyWithFields } from './http/reply-with-fields.js';
