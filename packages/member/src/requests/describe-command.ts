/**
 * Describes a request for log messages, in the text format that etcd uses. The text includes keys and the sizes of
 * values, but never the values themselves.
 */
import type { KeyRange } from '@kv/mvcc';
import type { Command, RangeCommand, TxnOp } from './command.js';

/** These limits keep a log line short, however large the request is. */
const KEY_BYTES_MAX = 256;
const ITEMS_MAX = 4;
const DEPTH_MAX = 2;

/** Quotes a key, which holds one byte per character. Bytes that are not printable ASCII are written as `\xNN`. */
function quoted(key: string): string {
  const text = key
    .slice(0, KEY_BYTES_MAX)
    .replace(/["\\]/g, '\\$&')
    .replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
  return `"${text}"${key.length > KEY_BYTES_MAX ? '...' : ''}`;
}

function rangeText(range: KeyRange): string {
  if (range.type === 'single') return `key:${quoted(range.key)}`;
  const start = range.type === 'all' ? '\0' : range.start;
  return `key:${quoted(start)} range_end:${quoted(range.type === 'range' ? range.end : '\0')}`;
}

function listed<T>(name: string, items: readonly T[], text: (item: T) => string): string[] {
  const shown = items.slice(0, ITEMS_MAX).map((item) => `${name}:{${text(item)}}`);
  return items.length > ITEMS_MAX ? [...shown, `(${items.length - ITEMS_MAX} more)`] : shown;
}

const OPERATION_NAMES = {
  put: 'request_put',
  range: 'request_range',
  deleteRange: 'request_delete_range',
  txn: 'request_txn',
} as const;

function operationText(operation: TxnOp, depth: number): string {
  if (operation.type === 'empty') return '';
  return `${OPERATION_NAMES[operation.type]}:{${describeCommand(operation, depth)}}`;
}

/**
 * Returns the text for a request, or an empty string if it has no keys. Auth requests are never described, because they
 * can contain passwords.
 */
export function describeCommand(command: Command | RangeCommand, depth = 0): string {
  switch (command.type) {
    case 'put':
      return `key:${quoted(command.key)} value_size:${command.value.length}`;
    case 'range': {
      const { range, limit } = command.query;
      return `${rangeText(range)}${limit > 0 ? ` limit:${limit}` : ''}`;
    }
    case 'keyedWrite':
      return describeCommand(command.write);
    case 'deleteRange':
      return rangeText(command.range);
    case 'txn': {
      if (depth >= DEPTH_MAX) return '...';
      const text = (operation: TxnOp): string => operationText(operation, depth + 1);
      return [
        ...listed('compare', command.compares, ({ range }) => rangeText(range)),
        ...listed('success', command.success, text),
        ...listed('failure', command.failure, text),
      ].join(' ');
    }
    default:
      return '';
  }
}
