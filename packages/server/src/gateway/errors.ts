/**
 * Converts a gRPC error into a gateway response. The gRPC code determines the HTTP status, and the JSON body holds the
 * code and the message.
 */
import { RpcCode } from '@kv/rpc';
import type { RpcError } from '@kv/rpc';
import type { HttpReply } from '../http/exchange.js';

const STATUSES: Readonly<Record<RpcCode, number>> = {
  [RpcCode.ok]: 200,
  [RpcCode.cancelled]: 499,
  [RpcCode.unknown]: 500,
  [RpcCode.invalidArgument]: 400,
  [RpcCode.deadlineExceeded]: 504,
  [RpcCode.notFound]: 404,
  [RpcCode.alreadyExists]: 409,
  [RpcCode.permissionDenied]: 403,
  [RpcCode.resourceExhausted]: 429,
  [RpcCode.failedPrecondition]: 400,
  [RpcCode.aborted]: 409,
  [RpcCode.outOfRange]: 400,
  [RpcCode.unimplemented]: 501,
  [RpcCode.internal]: 500,
  [RpcCode.unavailable]: 503,
  [RpcCode.dataLoss]: 500,
  [RpcCode.unauthenticated]: 401,
};

export const JSON_HEADERS: Readonly<Record<string, string>> = {
  'Content-Type': 'application/json',
};

/** Returns the JSON for an error. An empty message is omitted, like any protobuf field that has its default value. */
const bodyOf = ({ code, message }: RpcError): string =>
  JSON.stringify(message === '' ? { code } : { code, message });

/**
 * Escapes the characters that Go's JSON encoder escapes to keep browsers from reading JSON as HTML. In etcd, only the
 * lines of streams pass through that encoder.
 */
const escapeHtml = (json: string): string =>
  json.replace(
    /[<>&\u2028\u2029]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

export function replyError(reply: HttpReply, error: RpcError): void {
  const challenge =
    error.code === RpcCode.unauthenticated
      ? { 'WWW-Authenticate': error.message.replace(/[^ -~]/g, ' ') }
      : {};
  reply.start(STATUSES[error.code], { ...JSON_HEADERS, ...challenge });
  reply.end(bodyOf(error));
}

/**
 * Ends a streamed response with the error as its last line. If no line was sent before (`isFirst`), the error also
 * determines the HTTP status.
 */
export function endWithError(reply: HttpReply, error: RpcError, isFirst: boolean): void {
  if (isFirst) reply.start(STATUSES[error.code], JSON_HEADERS);
  reply.end(`{"error":${escapeHtml(bodyOf(error))}}\n`);
}
