/**
 * Reads log entries of etcd's v2 API (`etcdserverpb.Request`). Even with that API turned off, an etcd 3.5 member publishes its name and
 * client URLs this way at every start, and a 3.5 leader sets the cluster version this way. As in etcd 3.6, these two become the equivalent
 * v3 commands, and a write to a v2 key cannot be applied.
 */
import { textOf } from '@kv/base';
import { WireError, WireReader, WireType } from '@kv/wire';
import type { MemberId } from '../ports/ids.js';
import { memberFromJsonParts } from '../ports/member-record.js';
import type { Command } from './command.js';

/**
 * The field numbers of etcd's v2 `Request`. An `InternalRaftRequest` can also wrap a `Request`, in a field that has the
 * same number as `method`.
 */
const Field = { method: 2, path: 3, value: 4 } as const;

const WRITES: ReadonlySet<string> = new Set(['PUT', 'POST', 'DELETE']);
/**
 * The v2 methods for a quorum read and for expiring v2 keys. etcd 3.6 panics on them, but we skip them: they change
 * nothing that we store, and a 3.5 member with `--enable-v2` proposes a quorum read for every health check.
 */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set(['QGET', 'SYNC']);

const ATTRIBUTES_PATH = /^\/0\/members\/([\da-fA-F]{1,16})\/attributes$/;
const VERSION_PATH = '/0/version';

/** Decodes the command in a log entry of the v2 API. Returns undefined for any other entry. */
export function decodeV2Command(entry: Buffer): Command | undefined {
  const outer = lengthFieldsOf(entry);
  const wrapped = outer.get(Field.method);
  if (wrapped === undefined) return undefined;
  return commandOf(outer) ?? commandOf(lengthFieldsOf(wrapped));
}

/**
 * Returns the length-delimited fields of a protobuf message by number. The map is empty for malformed bytes, which the
 * caller's own decoder then reports.
 */
function lengthFieldsOf(message: Buffer): ReadonlyMap<number, Buffer> {
  const fields = new Map<number, Buffer>();
  try {
    for (const reader = new WireReader(message); reader.next();) {
      if (reader.wireType !== WireType.length) continue;
      fields.set(reader.field, message.subarray(reader.from, reader.to));
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    fields.clear();
  }
  return fields;
}

function commandOf(fields: ReadonlyMap<number, Buffer>): Command | undefined {
  const text = (field: number): string => textOf(fields.get(field) ?? Buffer.alloc(0));
  const method = text(Field.method);
  if (WITHOUT_EFFECT.has(method)) return { type: 'noEffect' };
  if (!WRITES.has(method)) return undefined;
  const path = text(Field.path);
  const known = method === 'PUT' ? clusterCommandOf(path, text(Field.value)) : undefined;
  return known ?? { type: 'unsupported', field: Field.method, v2Write: `${method} ${path}` };
}

function clusterCommandOf(path: string, value: string): Command | undefined {
  if (path === VERSION_PATH) return { type: 'clusterVersionSet', version: value };
  const hex = ATTRIBUTES_PATH.exec(path)?.[1];
  if (hex === undefined) return undefined;
  const member = memberFromJsonParts(BigInt(`0x${hex}`) as MemberId, [value]);
  if (member === undefined) return undefined;
  const { id: memberId, name, clientUrls } = member;
  return { type: 'memberAttributesSet', memberId, name, clientUrls };
}
