/**
 * Operations that a recipe hands out, and that the client changes to suit the caller's transaction or role. The marks are enumerable, so that they survive
 * `{ ...operation }`, and their symbols are shared by all copies of this library.
 */
import type { NestedOperation, Operation, Operations, Transaction } from './operation.js';

const LESSER = Symbol.for('@kv/client/lesser');
const PROBES = Symbol.for('@kv/client/probes');
const SUBJECT = Symbol.for('@kv/client/subject');

type Marked = Operation<unknown> & {
  readonly [LESSER]?: () => NestedOperation;
  readonly [PROBES]?: readonly string[];
  readonly [SUBJECT]?: string;
};

/** Gives an operation a form that needs fewer permissions. A transaction that is denied has had no effect, so it is sent again with that form. */
export function withLesser(
  operation: NestedOperation,
  lesser: () => NestedOperation,
): NestedOperation {
  const mark = { [LESSER]: lesser };
  return { ...mark, ...operation };
}

/**
 * Names keys that never exist, and need the same permissions as the operation's writes. etcd 3.5.17 checks no permission inside a nested transaction,
 * so the outermost one deletes these keys in its `else` branch. They are whole keys, with one character for each byte.
 */
export function withProbes(operation: NestedOperation, keys: readonly string[]): NestedOperation {
  const mark = { [PROBES]: keys };
  return { ...mark, ...operation };
}

/** Whether an operation at any depth has probes or a subject. Most transactions have none, and this check allocates nothing. */
export function isMarked({ then, else: otherwise }: Transaction<unknown>): boolean {
  return then?.some(hasMark) === true || otherwise?.some(hasMark) === true;
}

function hasMark(each: Marked): boolean {
  return (each[SUBJECT] ?? each[PROBES]) !== undefined || (each.type === 'txn' && isMarked(each));
}

/** The probes of the operations in a transaction, at any depth. */
export function probesOf(transaction: Transaction<unknown>): Uint8Array[] {
  const keys = new Set<string>();
  const visit = (each: Marked): void => {
    if (each.type !== 'txn') return;
    for (const key of each[PROBES] ?? []) keys.add(key);
    each.then?.forEach(visit);
    each.else?.forEach(visit);
  };
  transaction.then?.forEach(visit);
  transaction.else?.forEach(visit);
  return [...keys].map((key) => Uint8Array.from(key, (character) => character.charCodeAt(0)));
}

/** Says what an operation writes. Of several with one subject, the server would refuse all, so the later ones are sent with a condition that fails. */
export function withSubject<Part extends Operation>(operation: Part, subject: string): Part {
  return { [SUBJECT]: subject, ...operation };
}

/** Returns the same object if `change` has left all operations as they are. */
function mapBranches<Whole extends Transaction<unknown>>(
  transaction: Whole,
  change: (operations: readonly Marked[]) => Operations<unknown>,
): Whole {
  let result = transaction;
  for (const name of ['then', 'else'] as const) {
    const before = transaction[name] ?? [];
    const after = change(before);
    if (after.some((each, at) => each !== before[at])) result = { ...result, [name]: after };
  }
  return result;
}

/** Returns the same object if no operation has a lesser form. */
export function lessened<Whole extends Transaction<unknown>>(transaction: Whole): Whole {
  const own = (transaction as Partial<Marked>)[LESSER];
  if (own !== undefined) return own() as Transaction<unknown> as Whole;
  return mapBranches(transaction, (operations) =>
    operations.map((each) => (each.type === 'txn' ? lessened(each) : each)),
  );
}

/** Returns the same object if no operation repeats the subject of one that is certain to run before it. */
export function withoutRepeats<Whole extends Transaction<unknown>>(
  transaction: Whole,
  outer: readonly string[] = [],
): Whole {
  return mapBranches(transaction, (operations) => {
    const seen = [...outer];
    return operations.map((each): Operation<unknown> => {
      const subject = each[SUBJECT];
      if (subject === undefined) return each.type === 'txn' ? withoutRepeats(each, seen) : each;
      const condition = each.type === 'txn' && seen.includes(subject) ? each.if?.[0] : undefined;
      seen.push(subject);
      if (condition === undefined) return each;
      return { type: 'txn', if: [{ ...condition, target: 'version', op: '<', operand: 0 }] };
    });
  });
}
