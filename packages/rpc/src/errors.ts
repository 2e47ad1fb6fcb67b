/** The status of a failed call: a gRPC code and a message, which etcd's clients compare literally. */
import { brandError, CodedError, GrpcCode as RpcCode } from '@kv/wire';

export { RpcCode };

/** Ends a call with a code other than OK. Recognised across duplicate installs of this package. */
export class RpcError extends CodedError<RpcCode> {
  static {
    brandError(this, '@kv/rpc.RpcError');
  }
}

/** The message as the header `grpc-message` carries it (gRPC over HTTP/2, "Status-Message"): UTF-8, percent-encoded. */
export function encodeStatusMessage(message: string): string {
  if (/^[ -$&-~]*$/.test(message)) return message;
  return [...Buffer.from(message)]
    .map((byte) =>
      byte >= 0x20 && byte <= 0x7e && byte !== 0x25
        ? String.fromCharCode(byte)
        : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`,
    )
    .join('');
}

/** Reverses {@link encodeStatusMessage}. An invalid escape sequence is left unchanged. */
export function decodeStatusMessage(text: string): string {
  if (!text.includes('%')) return text;
  const bytes = text.replace(/%([0-9a-fA-F]{2})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
  return Buffer.from(bytes, 'latin1').toString('utf8');
}
