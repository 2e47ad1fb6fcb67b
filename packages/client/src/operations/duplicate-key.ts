/** Finds the key that a transaction writes twice. The server's "duplicate key given in txn request" does not name it. */
import type { RequestOp, TxnRequest } from '@kv/proto/kv';
import { latin1 } from '../calls/bytes.js';
import { KvError } from '../calls/errors.js';

interface Write {
  readonly key: Uint8Array;
  /** The keys from `from` up to but not including `end`, as latin1 strings. An open range has no `end`. */
  readonly from: string;
  readonly end: string | undefined;
  readonly isPut: boolean;
}

/** Returns the error with the key in its message. Its `details` keep the server's text. */
export function namingDuplicate(error: KvError, request: TxnRequest): KvError {
  const key = duplicateIn(request.success) ?? duplicateIn(request.failure);
  if (key === undefined) return error;
  const { outcome, details, grpcCode, methodPath } = error;
  return new KvError(error.code, `${error.message}: "${new TextDecoder().decode(key)}"`, {
    outcome,
    details,
    cause: error,
    ...(grpcCode !== undefined && { grpcCode }),
    ...(methodPath !== undefined && { methodPath }),
  });
}

/** Deletes may overlap, and so may the two branches of a nested transaction, because only one of them runs. */
function duplicateIn(branch: readonly RequestOp[]): Uint8Array | undefined {
  const earlier: Write[] = [];
  for (const operation of branch) {
    const nested = operation.request?.$case === 'requestTxn' ? operation.request.value : undefined;
    const inner = nested && (duplicateIn(nested.success) ?? duplicateIn(nested.failure));
    if (inner !== undefined) return inner;
    const writes = writesOf(operation);
    for (const write of writes) {
      const other = earlier.find((each) => covers(each, write) || covers(write, each));
      if (other !== undefined) return write.isPut ? write.key : other.key;
    }
    earlier.push(...writes);
  }
  return undefined;
}

const covers = ({ from, end }: Write, put: Write): boolean =>
  put.isPut && from <= put.from && (end === undefined || put.from < end);

function writesOf({ request }: RequestOp): Write[] {
  if (request?.$case === 'requestTxn')
    return [...request.value.success, ...request.value.failure].flatMap(writesOf);
  if (request?.$case !== 'requestPut' && request?.$case !== 'requestDeleteRange') return [];
  const { key } = request.value;
  const [from, isPut] = [latin1(key), request.$case === 'requestPut'];
  const end = request.$case === 'requestPut' ? '' : latin1(request.value.rangeEnd);
  return [{ key, from, end: end === '' ? `${from}\0` : end === '\0' ? undefined : end, isPut }];
}
