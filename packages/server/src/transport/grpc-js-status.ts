/**
 * Translates statuses between grpc-js and our codes. Errors that grpc-js generates itself get the texts of grpc-go,
 * because etcd's clients compare those.
 */
import { createRequire } from 'node:module';
import type * as GrpcJs from '@grpc/grpc-js';
import type { ServerInterceptingCallInterface, status as GrpcCode } from '@grpc/grpc-js';
import { RpcCode } from '@kv/rpc';
import type { RpcError } from '@kv/rpc';

/** A gRPC status in the form that grpc-js expects. */
export type GrpcStatus = Parameters<ServerInterceptingCallInterface['sendStatus']>[0];

const require = createRequire(import.meta.url);

const codesOf = ({ status }: typeof GrpcJs): Readonly<Record<RpcCode, GrpcCode>> => ({
  [RpcCode.ok]: status.OK,
  [RpcCode.cancelled]: status.CANCELLED,
  [RpcCode.unknown]: status.UNKNOWN,
  [RpcCode.invalidArgument]: status.INVALID_ARGUMENT,
  [RpcCode.deadlineExceeded]: status.DEADLINE_EXCEEDED,
  [RpcCode.notFound]: status.NOT_FOUND,
  [RpcCode.alreadyExists]: status.ALREADY_EXISTS,
  [RpcCode.permissionDenied]: status.PERMISSION_DENIED,
  [RpcCode.resourceExhausted]: status.RESOURCE_EXHAUSTED,
  [RpcCode.failedPrecondition]: status.FAILED_PRECONDITION,
  [RpcCode.aborted]: status.ABORTED,
  [RpcCode.outOfRange]: status.OUT_OF_RANGE,
  [RpcCode.unimplemented]: status.UNIMPLEMENTED,
  [RpcCode.internal]: status.INTERNAL,
  [RpcCode.unavailable]: status.UNAVAILABLE,
  [RpcCode.dataLoss]: status.DATA_LOSS,
  [RpcCode.unauthenticated]: status.UNAUTHENTICATED,
});

/**
 * Maps our status codes to those of grpc-js. It is built on first use, because most members never load that library.
 */
let codes: ReturnType<typeof codesOf> | undefined;

/**
 * Builds a status for grpc-js. The round trip through UTF-8 replaces lone surrogates in the message, which could not be
 * percent-encoded.
 */
export function grpcStatus(code: RpcCode, details: string): GrpcStatus {
  codes ??= codesOf(require('@grpc/grpc-js') as typeof GrpcJs);
  return { code: codes[code], details: Buffer.from(details).toString() };
}

export function statusOf(error: RpcError): GrpcStatus {
  return grpcStatus(error.code, error.message);
}

const byNumber = new Map<number, RpcCode>(Object.values(RpcCode).map((code) => [code, code]));

/** Returns our status code for a status from grpc-js. */
export function rpcCodeOf(status: GrpcStatus): RpcCode {
  return byNumber.get(status.code) ?? RpcCode.unknown;
}

const rewrites: readonly (readonly [RegExp, (match: RegExpExecArray) => string])[] = [
  [
    /^Received message larger than max \((\d+) vs (\d+)\)$/,
    ([, size = '', max = '']) => `grpc: received message larger than max (${size} vs. ${max})`,
  ],
  [
    /^Received message that decompresses to a size larger than (\d+)$/,
    ([, max = '']) => `grpc: message after decompression larger than max ${max}`,
  ],
  [
    /^Received message compressed with unsupported encoding "(.*)"$/,
    ([, encoding = '']) => `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`,
  ],
  [/^Failed to decompress message$/, () => 'grpc: failed to decompress the message'],
  [/^Deadline exceeded$/, () => 'context deadline exceeded'],
  [/^Invalid grpc-timeout value (.*)$/, ([, value = '']) => `malformed grpc-timeout: ${value}`],
];

/**
 * Rewrites the message of a status from grpc-js to the text that grpc-go uses for the same error
 * (google.golang.org/grpc rpc_util.go, stream.go).
 */
export function etcdStatus(status: GrpcStatus): GrpcStatus {
  for (const [pattern, text] of rewrites) {
    const match = pattern.exec(status.details);
    if (match !== null) return { ...status, details: text(match) };
  }
  return status;
}

/** Returns the status with which grpc-go responds to a path that matches no method. */
export function unimplementedStatus(
  path: string,
  hasService: (name: string) => boolean,
): GrpcStatus {
  const slash = path.lastIndexOf('/');
  const unimplemented = (details: string): GrpcStatus => grpcStatus(RpcCode.unimplemented, details);
  if (!path.startsWith('/') || slash <= 0) {
    return unimplemented(`malformed method name: ${JSON.stringify(path)}`);
  }
  const service = path.slice(1, slash);
  if (!hasService(service)) return unimplemented(`unknown service ${service}`);
  return unimplemented(`unknown method ${path.slice(slash + 1)} for service ${service}`);
}
