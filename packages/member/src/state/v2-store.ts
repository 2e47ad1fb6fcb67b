/**
 * The JSON of etcd's v2 store, which is the data of etcd's Raft snapshots. etcd 3.5 reads its membership from there and not from the
 * `members` bucket, and both 3.5 and 3.6 panic on a snapshot that lacks it.
 *
 * ```
 *   /0/members/<id>/raftAttributes   {"peerURLs":[...],"isLearner":true}
 *   /0/members/<id>/attributes       {"name":"a","clientURLs":[...]}
 *   /0/removed_members/<id>
 *   /0/version                       3.5.0
 *   /1/...                           keys of the v2 API
 * ```
 */
import { errorOf, hexOf, textOf, utf8 } from '@kv/base';
import { MemberError } from '../ports/errors.js';
import type { MemberId } from '../ports/ids.js';
import { memberFromJsonParts, type MemberRecord } from '../ports/member-record.js';
import type { Membership, Roster } from './membership.js';

export interface V2Store extends Roster {
  /** The number of keys that applications have written through the v2 API. */
  readonly keyCount: number;
}

/** A node of the v2 store: a string is a value, and an object is a directory. */
type Tree = string | { readonly [name: string]: Tree };

/** Go's zero time, which means that a node does not expire. */
const PERMANENT = '0001-01-01T00:00:00Z';

/** Returns the v2 store that an etcd member would have in a cluster with this membership, encoded as JSON. */
export function encodeV2Store(
  membership: Pick<Membership, 'members' | 'removedIds' | 'clusterVersion'>,
): Uint8Array {
  const { clusterVersion } = membership;
  const cluster: Tree = {
    members: Object.fromEntries(membership.members().map((it) => [hexOf(it.id), treeOf(it)])),
    removed_members: Object.fromEntries(membership.removedIds().map((id) => [hexOf(id), ''])),
    ...(clusterVersion === undefined ? {} : { version: clusterVersion }),
  };
  // etcd decodes this JSON into its existing v2 store, so the fields that we leave out (the watcher hub and the
  // statistics) keep their values.
  const store = { Root: nodeOf('/', { 0: cluster, 1: {} }), CurrentIndex: 1, CurrentVersion: 2 };
  return utf8(JSON.stringify(store));
}

function treeOf({ peerUrls, isLearner, name, clientUrls }: MemberRecord): Tree {
  return {
    raftAttributes: JSON.stringify({ peerURLs: peerUrls, isLearner }),
    attributes: JSON.stringify({ name, clientURLs: clientUrls }),
  };
}

function nodeOf(path: string, tree: Tree): unknown {
  const node = { Path: path, CreatedIndex: 1, ModifiedIndex: 1, ExpireTime: PERMANENT };
  if (typeof tree === 'string') return { ...node, Value: tree, Children: null };
  const children = Object.entries(tree).map(([name, child]): [string, unknown] => [
    name,
    nodeOf(`${path === '/' ? '' : path}/${name}`, child),
  ]);
  return { ...node, Value: '', Children: Object.fromEntries(children) };
}

/**
 * Decodes the v2 store in a Raft snapshot's data. Returns undefined if the data is empty, as it is in our own
 * snapshots. Throws MemberError `damaged_data`.
 */
export function decodeV2Store(data: Uint8Array): V2Store | undefined {
  if (data.length === 0) return undefined;
  try {
    const root = fieldOf(JSON.parse(textOf(data)), 'Root');
    if (childrenOf(root) === undefined) throw new Error('it has no root directory');
    const cluster = childOf(root, '0');
    const listed = (name: string): readonly (readonly [MemberId, unknown])[] =>
      [...(childrenOf(childOf(cluster, name)) ?? [])].map(([hex, node]) => [
        BigInt(`0x${hex}`) as MemberId,
        node,
      ]);
    return {
      members: listed('members').map(([id, node]) => memberOf(id, node)),
      removed: listed('removed_members').map(([id]) => id),
      keyCount: countKeys(childOf(root, '1')),
    };
  } catch (error) {
    const reason = errorOf(error).message;
    throw new MemberError('damaged_data', `cannot read the v2 store of a snapshot: ${reason}`);
  }
}

function memberOf(id: MemberId, node: unknown): MemberRecord {
  const parts = [...(childrenOf(node)?.values() ?? [])].map((it) => String(fieldOf(it, 'Value')));
  const member = memberFromJsonParts(id, parts);
  if (member === undefined) throw new Error(`the attributes of member ${hexOf(id)} are not JSON`);
  return member;
}

function countKeys(node: unknown): number {
  if (node === undefined) return 0;
  const children = childrenOf(node);
  if (children === undefined) return 1;
  return [...children.values()].reduce((sum: number, child) => sum + countKeys(child), 0);
}

/** Returns the children of a v2 directory node by name, or undefined if the node is not a directory. */
function childrenOf(node: unknown): ReadonlyMap<string, unknown> | undefined {
  const children = fieldOf(node, 'Children');
  return isObject(children) ? new Map(Object.entries(children)) : undefined;
}

function childOf(node: unknown, name: string): unknown {
  return fieldOf(fieldOf(node, 'Children'), name);
}

function fieldOf(value: unknown, name: string): unknown {
  return isObject(value) ? value[name] : undefined;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
