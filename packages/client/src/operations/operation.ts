/** The conditions and operations of transactions as plain data, and the types of their results. */
import type { Bytes, KeySelector, LeaseReference } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';

/** Options of a read. */
export interface ReadOptions {
  /**
   * Reads at this revision instead of the current one. The read rejects with `compacted` or `futureRevision` if the
   * store does not have it.
   */
  readonly revision?: number;
  /** The maximum number of pairs to return. Default 0, which means no limit. */
  readonly limit?: number;
  /**
   * If true, the member responds from its own store. That needs no quorum, but may be stale. Default false, for a
   * linearizable read.
   */
  readonly serializable?: boolean;
  /** If true, the pairs have empty values. Default false. */
  readonly keysOnly?: boolean;
  /** The direction of the sort order. Default `ascending`. */
  readonly order?: 'ascending' | 'descending';
  /** The field to sort by. Default `key`. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value';
  /**
   * Omits pairs that were last changed before this revision. Pairs that a revision filter omits are still included in
   * `count`.
   */
  readonly minModRevision?: number;
  /** Omits pairs that were last changed after this revision. */
  readonly maxModRevision?: number;
  /** Omits pairs that were created before this revision. */
  readonly minCreateRevision?: number;
  /** Omits pairs that were created after this revision. */
  readonly maxCreateRevision?: number;
}

/** Options of a put, also within a transaction. */
export interface WriteOptions {
  /** The lease of the key; `0n` for none. The decimal string that JSON makes of an id is accepted too. */
  readonly lease?: LeaseReference;
  /** If true, the result has the pair that the put replaced. Default false. */
  readonly prevKv?: boolean;
  /** If true, the key keeps its current value, and the given value is ignored. The key must exist. */
  readonly ignoreValue?: boolean;
  /** If true, the key keeps its current lease. The key must exist. */
  readonly ignoreLease?: boolean;
}

/** Options of a delete, also within a transaction. */
export interface RemoveOptions {
  /** If true, the result has the deleted pairs. Default false. */
  readonly prevKv?: boolean;
}

/** The result of a read. */
export interface GetResult<Value = Uint8Array> {
  /** The store's current revision at the time of the read. */
  readonly revision: number;
  readonly kvs: readonly KeyValue<Value>[];
  /** The number of keys in the range, including those beyond `limit`. */
  readonly count: number;
  /** Whether more pairs exist beyond `limit`. */
  readonly more: boolean;
}

/** The result of a put. */
export interface PutResult<Value = Uint8Array> {
  /** The revision at which the put took effect. */
  readonly revision: number;
  /** The pair that the put replaced, if the key existed and the option `prevKv` was set. */
  readonly prevKv: KeyValue<Value> | undefined;
}

/** The result of a delete. */
export interface DeleteResult<Value = Uint8Array> {
  readonly revision: number;
  /** The number of keys that were deleted. */
  readonly deleted: number;
  /** The deleted pairs. It is empty unless the option `prevKv` was set. */
  readonly prevKvs: readonly KeyValue<Value>[];
}

/**
 * A condition of a transaction; create it with `when`. If it selects several keys, each must satisfy it. For a key that
 * does not exist, the version, revisions and lease are 0, and a comparison of the value fails.
 */
export interface Condition<Input = Bytes> {
  readonly key: KeySelector;
  readonly target: 'version' | 'createRevision' | 'modRevision' | 'value' | 'lease';
  readonly op: Relation;
  /** The version, revision, value or lease to compare with, depending on `target`. */
  readonly operand: number | Input | LeaseReference;
}
/** The comparison operator of a condition. */
export type Relation = '=' | '!=' | '<' | '>';

/** A put within a transaction; create it with `put`. */
export interface PutOperation<Input = Bytes> {
  readonly type: 'put';
  readonly key: Bytes;
  readonly value: Input;
  readonly options?: WriteOptions;
}
/** A read of selected keys within a transaction; create it with `get`. */
export interface GetOperation {
  readonly type: 'get';
  readonly keys: KeySelector;
  readonly options?: ReadOptions;
}
/** A read of one key within a transaction; create it with `find`. */
export interface FindOperation {
  readonly type: 'find';
  readonly key: Bytes;
  readonly options?: ReadOptions;
}
/** A delete within a transaction; create it with `del`. */
export interface DeleteOperation {
  readonly type: 'delete';
  readonly keys: KeySelector;
  readonly options?: RemoveOptions;
}
/** A transaction within a transaction. Its conditions see the state from before the outermost transaction. */
export interface NestedOperation<
  Input = Bytes,
  Then extends Operations<Input> = Operations<Input>,
  Else extends Operations<Input> = Operations<Input>,
> extends Transaction<Input, Then, Else> {
  readonly type: 'txn';
}

/** One step of a transaction's branch. */
export type Operation<Input = Bytes> =
  | PutOperation<Input>
  | GetOperation
  | FindOperation
  | DeleteOperation
  | NestedOperation<Input>;
/** The steps of a transaction's branch, in the order in which they run. */
export type Operations<Input = Bytes> = readonly Operation<Input>[];

/** A transaction as plain data, for `KvClient.transact`. */
export interface Transaction<
  Input = Bytes,
  Then extends readonly unknown[] = Operations<Input>,
  Else extends readonly unknown[] = Operations<Input>,
> {
  /** The conditions. If all of them hold, the operations of `then` run, and otherwise those of `else`. */
  readonly if?: readonly Condition<Input>[];
  readonly then?: Then;
  readonly else?: Else;
}

/** The result of one operation. */
export type ResultOf<Op, Value> = Op extends { readonly type: 'put' }
  ? { readonly type: 'put' } & PutResult<Value>
  : Op extends { readonly type: 'get' }
    ? { readonly type: 'get' } & GetResult<Value>
    : Op extends { readonly type: 'find' }
      ? KeyValue<Value> | undefined
      : Op extends { readonly type: 'delete' }
        ? { readonly type: 'delete' } & DeleteResult<Value>
        : Op extends NestedOperation<infer _Input, infer Then, infer Else>
          ? { readonly type: 'txn' } & Outcomes<Then, Else, Value>
          : never;

/** The results of a list of operations. If the list is a tuple, so are the results. */
export type ResultsOf<Ops extends readonly unknown[], Value> = {
  readonly [At in keyof Ops]: ResultOf<Ops[At], Value>;
};

/** Which branch was taken, and the results of its operations. */
export type Outcomes<Then extends readonly unknown[], Else extends readonly unknown[], Value> =
  | { readonly succeeded: true; readonly results: ResultsOf<Then, Value> }
  | { readonly succeeded: false; readonly results: ResultsOf<Else, Value> };

/** The result of a transaction: the store's revision after it, the branch that was taken, and that branch's results. */
export type TransactionResult<
  Then extends readonly unknown[] = Operations,
  Else extends readonly unknown[] = Operations,
  Value = Uint8Array,
> = { readonly revision: number } & Outcomes<Then, Else, Value>;

/** Returns an operation for a transaction that reads the selected keys. */
export function get(keys: KeySelector, options?: ReadOptions): GetOperation {
  return { type: 'get', keys, ...(options === undefined ? {} : { options }) };
}

/** Returns an operation for a transaction that reads one key. Its result is the key-value pair, or undefined. */
export function find(key: Bytes, options?: ReadOptions): FindOperation {
  return { type: 'find', key, ...(options === undefined ? {} : { options }) };
}

/** Returns an operation for a transaction that puts a key. */
export function put<Input>(key: Bytes, value: Input, options?: WriteOptions): PutOperation<Input> {
  return { type: 'put', key, value, ...(options === undefined ? {} : { options }) };
}

/** Returns an operation for a transaction that deletes the selected keys. */
export function del(keys: KeySelector, options?: RemoveOptions): DeleteOperation {
  return { type: 'delete', keys, ...(options === undefined ? {} : { options }) };
}

/** Creates the conditions of a transaction, such as `when.missing('a')` or `when.modRevision('a', '=', 7)`. */
export const when: {
  /** Holds if the key exists. */
  exists(key: Bytes): Condition<never>;
  /** Holds if the key does not exist. */
  missing(key: Bytes): Condition<never>;
  /** Compares the encoded value byte by byte. It fails for a key that does not exist, whatever the operator. */
  value<Input>(key: KeySelector, op: Relation, value: Input): Condition<Input>;
  /** Compares the number of puts since the key was created, which is 0 if it does not exist. */
  version(key: KeySelector, op: Relation, version: number): Condition<never>;
  /** Compares the revision at which the key was created, which is 0 if it does not exist. */
  createRevision(key: KeySelector, op: Relation, revision: number): Condition<never>;
  /** Compares the revision at which the key was last changed, which is 0 if it does not exist. */
  modRevision(key: KeySelector, op: Relation, revision: number): Condition<never>;
  /** Compares the ID of the key's lease, which is `0n` if it has none. */
  lease(key: KeySelector, op: Relation, lease: LeaseReference): Condition<never>;
} = {
  exists: (key) => ({ key, target: 'createRevision', op: '>', operand: 0 }),
  missing: (key) => ({ key, target: 'createRevision', op: '=', operand: 0 }),
  value: (key, op, operand) => ({ key, target: 'value', op, operand }),
  version: (key, op, operand) => ({ key, target: 'version', op, operand }),
  createRevision: (key, op, operand) => ({ key, target: 'createRevision', op, operand }),
  modRevision: (key, op, operand) => ({ key, target: 'modRevision', op, operand }),
  lease: (key, op, operand) => ({ key, target: 'lease', op, operand }),
};
