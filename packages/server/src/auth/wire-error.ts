/** Builds the gRPC error, with etcd's status code and message, for a key in the table of wire errors. */
import { wireErrorOf, type WireErrorKey } from '@kv/proto/errors';
import { RpcError } from '@kv/rpc';

export function rpcErrorOf(key: WireErrorKey): RpcError {
  const { code, message } = wireErrorOf(key);
  return new RpcError(code, message);
}
