/**
 * Works out which permissions a request needed. The server's "permission denied" names neither the user nor the key.
 * The client loads this module only after such an error.
 */
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  kvService,
  type RequestOp,
} from '@kv/proto/kv';
import { toHex } from './bytes.js';
import type { Denied, NeededPermission } from './errors.js';

/** Longer keys are truncated in a message. Of a longer list of permissions, the remainder is only counted. */
const KEY_CHARACTERS_MAX = 100;
const SHOWN_MAX = 4;

/** The permissions that etcd asks for (server/etcdserver/apply/apply_auth.go); none for calls that are not about keys. */
export function permissionsFor(
  methodPath: string | undefined,
  request: Uint8Array,
): readonly NeededPermission[] {
  switch (methodPath) {
    case kvService.range.path:
      return ofRange(RangeRequest.decode(request));
    case kvService.put.path:
      return ofPut(PutRequest.decode(request));
    case kvService.deleteRange.path:
      return ofDelete(DeleteRangeRequest.decode(request));
    case kvService.txn.path:
      return distinct(ofTxn(TxnRequest.decode(request)));
    default:
      return [];
  }
}

interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

function needed(access: NeededPermission['access'], { key, rangeEnd }: Keys): NeededPermission {
  // The keys are copied, because the error may be read long after the request's buffer has been reused.
  return { access, key: new Uint8Array(key), rangeEnd: new Uint8Array(rangeEnd) };
}

function ofRange(keys: Keys): readonly NeededPermission[] {
  return [needed('read', keys)];
}

function ofPut({ key, prevKv }: PutRequest): readonly NeededPermission[] {
  const keys = { key, rangeEnd: new Uint8Array(0) };
  return prevKv ? [needed('write', keys), needed('read', keys)] : [needed('write', keys)];
}

function ofDelete({ prevKv, ...keys }: DeleteRangeRequest): readonly NeededPermission[] {
  return prevKv ? [needed('write', keys), needed('read', keys)] : [needed('write', keys)];
}

/**
 * A transaction needs the permissions of both branches, because the server checks them before it evaluates the
 * conditions.
 */
function ofTxn({ compare, success, failure }: TxnRequest): readonly NeededPermission[] {
  return [...compare.flatMap(ofRange), ...[...success, ...failure].flatMap(ofOperation)];
}

function ofOperation({ request }: RequestOp): readonly NeededPermission[] {
  switch (request?.$case) {
    case undefined:
      return [];
    case 'requestRange':
      return ofRange(request.value);
    case 'requestPut':
      return ofPut(request.value);
    case 'requestDeleteRange':
      return ofDelete(request.value);
    case 'requestTxn':
      return ofTxn(request.value);
  }
}

function distinct(needs: readonly NeededPermission[]): readonly NeededPermission[] {
  const found = new Map<string, NeededPermission>();
  for (const need of needs) found.set(phrase(need, Infinity), need);
  return [...found.values()];
}

/** Returns a sentence that says which permission to grant. */
export function remedyOfDenied({ user, needs }: Denied): string {
  const name = user === undefined ? 'The user of this client' : `User ${JSON.stringify(user)}`;
  if (needs.length === 0) {
    return `${name} lacks a permission that this call needs. Most such calls need the role \`root\`. A call on a lease needs permission for all its keys.`;
  }
  const shown = needs.slice(0, SHOWN_MAX).map((need) => phrase(need, KEY_CHARACTERS_MAX));
  if (needs.length > SHOWN_MAX) shown.push(`${needs.length - SHOWN_MAX} more`);
  const what = shown.join(' and ');
  const grant = needs.length === 1 ? 'it' : 'what is missing';
  return `${name} needs permission to ${what}: grant ${grant} to one of the user's roles, with \`auth.roles.grantPermission\`.`;
}

function phrase({ access, key, rangeEnd }: NeededPermission, charactersMax: number): string {
  const from = keyText(key, charactersMax);
  if (rangeEnd.length === 0) return `${access} ${from}`;
  if (rangeEnd.length > 1 || rangeEnd[0] !== 0)
    return `${access} the keys from ${from} to below ${keyText(rangeEnd, charactersMax)}`;
  const isAll = key.length === 0 || (key.length === 1 && key[0] === 0);
  return isAll ? `${access} all keys` : `${access} the keys from ${from} on`;
}

/** Quotes a key that is valid UTF-8, and formats any other in hexadecimal. */
function keyText(key: Uint8Array, charactersMax: number): string {
  const cut = (text: string): string =>
    text.length > charactersMax ? `${text.slice(0, charactersMax)}…` : text;
  try {
    return JSON.stringify(cut(new TextDecoder('utf-8', { fatal: true }).decode(key)));
  } catch {
    return `0x${cut(toHex(key))}`;
  }
}
