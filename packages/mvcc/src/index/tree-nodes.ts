/**
 * The nodes of the key index's B+tree, stored as off-heap blocks of 32-bit words, and the search within a node. The
 * layout, with sizes in words:
 *
 * ```
 * count (1), prefix length (1), children (63), heads (63)    a leaf, whose children are index entries
 * ... live keys below each child (63), separators (63)       an inner node adds these; its first child has no separator
 * ```
 *
 * The *keys* of a node are the keys of its entries, or its separators. They share at least their first `prefix` bytes,
 * and the *head* of a key is its next four bytes as a number. A search therefore mostly compares numbers that are
 * adjacent in memory, and reads only one or two whole keys.
 */
import { wordOf } from './block-pool.js';
import type { BlockPool } from './block-pool.js';
import { ENTRY_KEY_WORD } from './key-entries.js';
import { headOf, sharedBytes } from './key-text.js';
import type { Probe } from './key-text.js';

/**
 * The most entries in a leaf, or children in an inner node. A node has room for one more, which it holds only until it
 * is split.
 */
export const FANOUT_MAX = 62;
const COLUMN = FANOUT_MAX + 1;
const PREFIX_AT = 1;
const CHILD_AT = 2;
const HEAD_AT = CHILD_AT + COLUMN;
const LIVE_AT = HEAD_AT + COLUMN;
const SEPARATOR_AT = LIVE_AT + COLUMN;
const LEAF_BYTES = LIVE_AT * 4;
const INNER_BYTES = (SEPARATOR_AT + COLUMN) * 4;

export class TreeNodes {
  readonly #pool: BlockPool;
  readonly #probe: Probe;
  /** Whether the last search found a key that equals the search key. */
  isFound = false;
  /** Whether the search key starts with the common prefix of the node that was searched last. */
  #hasPrefix = false;

  constructor(pool: BlockPool, probe: Probe) {
    this.#pool = pool;
    this.#probe = probe;
  }

  /** Allocates an empty leaf. */
  make(): number {
    return this.#makeNode(LEAF_BYTES);
  }

  /** Allocates an inner node with one child, whose subtree has `live` keys that are not deleted. */
  makeInner(child: number, live: number): number {
    const node = this.#makeNode(INNER_BYTES);
    this.#insert(node, CHILD_AT, 0, child);
    this.#insert(node, LIVE_AT, 0, live);
    this.#addCount(node, 1);
    return node;
  }

  release(node: number): void {
    this.#pool.release(node);
  }

  count(node: number): number {
    return this.#pool.slab(node).words[wordOf(node)] ?? 0;
  }

  /** Returns the length of a prefix that all keys of the node are known to share. */
  prefix(node: number): number {
    return this.#pool.slab(node).words[wordOf(node) + PREFIX_AT] ?? 0;
  }

  /**
   * Returns what a node holds at a position: a child node if it is an inner node, or a key's index entry if it is a
   * leaf.
   */
  child(node: number, position: number): number {
    return this.#pool.slab(node).words[wordOf(node) + CHILD_AT + position] ?? 0;
  }

  /** Like `child`, but first moves the child out of a slab that is being drained. */
  relocateChild(node: number, position: number): number {
    return this.#pool.relocateAt(node, CHILD_AT + position);
  }

  relocateSeparators(node: number): void {
    for (let i = 1; i < this.count(node); i++) this.#pool.relocateAt(node, SEPARATOR_AT + i);
  }

  live(node: number, position: number): number {
    return this.#pool.slab(node).words[wordOf(node) + LIVE_AT + position] ?? 0;
  }

  /** Returns the number of live (not deleted) keys in the subtrees of the children before `position`. */
  liveBefore(node: number, position: number): number {
    const { words } = this.#pool.slab(node);
    const first = wordOf(node) + LIVE_AT;
    let live = 0;
    for (let i = 0; i < position; i++) live += words[first + i] ?? 0;
    return live;
  }

  addLive(node: number, position: number, change: number): void {
    const { words } = this.#pool.slab(node);
    const at = wordOf(node) + LIVE_AT + position;
    words[at] = (words[at] ?? 0) + change;
  }

  separator(node: number, position: number): number {
    return this.#pool.slab(node).words[wordOf(node) + SEPARATOR_AT + position] ?? 0;
  }

  /**
   * Returns the position of the node's first key at or above the search key, or the node's count if there is none, and
   * sets `isFound`. The caller knows that the search key shares its first `known` bytes with all keys of the node.
   */
  search(node: number, isInner: boolean, known: number): number {
    const { words } = this.#pool.slab(node);
    const start = wordOf(node);
    const first = isInner ? 1 : 0;
    const count = words[start] ?? 0;
    const prefix = words[start + PREFIX_AT] ?? 0;
    const probe = this.#probe;
    const wanted = probe.head(prefix);
    const keys = start + (isInner ? SEPARATOR_AT : CHILD_AT);
    const lengthWord = isInner ? 0 : ENTRY_KEY_WORD;
    this.isFound = false;
    this.#hasPrefix = false;
    let low = first;
    let high = count;
    // The binary search compares only the four bytes after the node's common prefix, so it assumes that the search key
    // has that prefix. One comparison with a whole key checks the assumption. If it is wrong, the search key sorts
    // before or after all keys of the node.
    let isCertain = false;
    while (low < high) {
      const middle = (low + high) >> 1;
      const head = words[start + HEAD_AT + middle] ?? 0;
      let order = head - wanted;
      if (order === 0) {
        order = probe.compare(words[keys + middle] ?? 0, lengthWord, known);
        if (probe.shared < prefix) return order < 0 ? count : first;
        isCertain = true;
        this.#hasPrefix = true;
        if (order === 0) {
          this.isFound = true;
          return middle;
        }
      }
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    if (isCertain || first === count) return low;
    if (prefix > known) {
      const order = probe.compare(words[keys + Math.min(low, count - 1)] ?? 0, lengthWord, known);
      if (probe.shared < prefix) return order < 0 ? count : first;
    }
    this.#hasPrefix = true;
    return low;
  }

  /**
   * Whether the search key is greater than the last key of a leaf. It also sets `hasPrefix`, so that `insertEntry` can
   * follow without a search.
   */
  isAboveLast(leaf: number): boolean {
    const { words } = this.#pool.slab(leaf);
    const start = wordOf(leaf);
    const count = words[start] ?? 0;
    this.#hasPrefix = false;
    if (count === 0) return true;
    const order = this.#probe.compare(words[start + CHILD_AT + count - 1] ?? 0, ENTRY_KEY_WORD, 0);
    this.#hasPrefix = this.#probe.shared >= (words[start + PREFIX_AT] ?? 0);
    return order < 0;
  }

  /** Inserts the entry of the search key into a leaf. The last search must have been for this key in this leaf. */
  insertEntry(leaf: number, position: number, entry: number): void {
    const { words } = this.#pool.slab(leaf);
    const start = wordOf(leaf);
    const count = words[start] ?? 0;
    const at = start + CHILD_AT + position;
    for (let i = start + CHILD_AT + count; i > at; i--) {
      words[i] = words[i - 1] ?? 0;
      words[i + COLUMN] = words[i + COLUMN - 1] ?? 0;
    }
    words[start] = count + 1;
    words[at] = entry;
    if (this.#hasPrefix) words[at + COLUMN] = this.#probe.head(words[start + PREFIX_AT] ?? 0);
    else this.#setHead(leaf, false, position);
  }

  removeEntry(leaf: number, position: number): void {
    this.#remove(leaf, CHILD_AT, position);
    this.#remove(leaf, HEAD_AT, position);
    this.#addCount(leaf, -1);
  }

  /**
   * Inserts a child into an inner node, at any position except the first. The node takes ownership of the `separator`
   * block.
   */
  insertChild(
    node: number,
    position: number,
    child: number,
    live: number,
    separator: number,
  ): void {
    this.#insert(node, CHILD_AT, position, child);
    this.#insert(node, HEAD_AT, position, 0);
    this.#insert(node, LIVE_AT, position, live);
    this.#insert(node, SEPARATOR_AT, position, separator);
    this.#addCount(node, 1);
    this.#setHead(node, true, position);
  }

  /**
   * Removes a child from an inner node, and frees the separator that is no longer needed. The caller must release the
   * child.
   */
  removeChild(node: number, position: number): void {
    // The first child has no separator before it. So when the first child is removed, the separator of the second is
    // the one to free.
    const needless = position === 0 ? 1 : position;
    if (needless < this.count(node)) this.#pool.release(this.separator(node, needless));
    this.#takeOut(node, position, needless);
  }

  /**
   * Moves the items from position `cut` on to a new node, and returns that node. For an inner node, the caller takes
   * ownership of the separator before `cut`.
   */
  split(node: number, cut: number, isInner: boolean): number {
    const right = this.#makeNode(isInner ? INNER_BYTES : LEAF_BYTES);
    const moved = this.count(node) - cut;
    this.#copy(node, CHILD_AT + cut, right, CHILD_AT, moved);
    this.#copy(node, HEAD_AT + cut, right, HEAD_AT, moved);
    if (isInner) {
      this.#copy(node, LIVE_AT + cut, right, LIVE_AT, moved);
      this.#copy(node, SEPARATOR_AT + cut, right, SEPARATOR_AT, moved);
    }
    this.#addCount(node, -moved);
    this.#addCount(right, moved);
    const before = this.prefix(node);
    this.#setPrefix(right, before);
    // Each half has fewer keys, so its common prefix may now be longer.
    const left = this.#sharedOf(node, isInner);
    if (left > before) this.#setHeads(node, isInner, left);
    // A node with at most one key says nothing about the prefix of its future keys. Assume that they resemble those of
    // its left neighbour.
    const shared = this.#sharedOf(right, isInner);
    const prefix = moved <= (isInner ? 2 : 1) ? Math.min(left, shared) : shared;
    if (prefix !== before) this.#setHeads(right, isInner, prefix);
    return right;
  }

  /**
   * Merges child `left + 1` into child `left`, if both exist and together have at most `max` items. Returns whether it
   * did.
   */
  tryMerge(parent: number, left: number, areInner: boolean, max: number): boolean {
    if (left < 0 || left + 1 >= this.count(parent)) return false;
    const into = this.child(parent, left);
    const from = this.child(parent, left + 1);
    const before = this.count(into);
    const added = this.count(from);
    if (before + added > max) return false;
    this.#copy(from, CHILD_AT, into, CHILD_AT + before, added);
    if (areInner) {
      this.#copy(from, LIVE_AT, into, LIVE_AT + before, added);
      this.#copy(from, SEPARATOR_AT, into, SEPARATOR_AT + before, added);
      // The parent's separator between the two nodes moves down, to separate their children within the merged node.
      const { words } = this.#pool.slab(into);
      words[wordOf(into) + SEPARATOR_AT + before] = this.separator(parent, left + 1);
    } else this.#pool.release(this.separator(parent, left + 1));
    this.#addCount(into, added);
    this.#setHeads(into, areInner, this.#sharedOf(into, areInner));
    this.addLive(parent, left, this.live(parent, left + 1));
    this.#takeOut(parent, left + 1, left + 1);
    this.#pool.release(from);
    return true;
  }

  /**
   * Whether the node's cached search data match its keys: the length of their common prefix, and the next four bytes of
   * each key. It is used to verify the tree.
   */
  hasRightHeads(node: number, isInner: boolean): boolean {
    const { words } = this.#pool.slab(node);
    const start = wordOf(node);
    const prefix = words[start + PREFIX_AT] ?? 0;
    if (this.#sharedOf(node, isInner) < prefix) return false;
    for (let i = isInner ? 1 : 0; i < this.count(node); i++) {
      const key = isInner ? this.separator(node, i) : this.child(node, i);
      const head = headOf(this.#pool, key, isInner ? 0 : ENTRY_KEY_WORD, prefix);
      if (words[start + HEAD_AT + i] !== head) return false;
    }
    return true;
  }

  #takeOut(node: number, position: number, separator: number): void {
    this.#remove(node, CHILD_AT, position);
    this.#remove(node, HEAD_AT, separator);
    this.#remove(node, LIVE_AT, position);
    this.#remove(node, SEPARATOR_AT, separator);
    this.#addCount(node, -1);
  }

  #setPrefix(node: number, prefix: number): void {
    this.#pool.slab(node).words[wordOf(node) + PREFIX_AT] = prefix;
  }

  /**
   * Returns the length of the prefix that all keys of a node share, which is that of its first and last key because
   * they are sorted. Returns Infinity for a node without keys.
   */
  #sharedOf(node: number, isInner: boolean): number {
    if (this.count(node) < (isInner ? 2 : 1)) return Infinity;
    const keys = wordOf(node) + (isInner ? SEPARATOR_AT : CHILD_AT);
    const { words } = this.#pool.slab(node);
    const first = words[keys + (isInner ? 1 : 0)] ?? 0;
    const last = words[keys + this.count(node) - 1] ?? 0;
    return sharedBytes(this.#pool, first, last, isInner ? 0 : ENTRY_KEY_WORD);
  }

  /**
   * Caches the four bytes after the node's common prefix for the key that was inserted at `position`. If that key
   * shortens the common prefix, they are computed again for all keys.
   */
  #setHead(node: number, isInner: boolean, position: number): void {
    const { words } = this.#pool.slab(node);
    const start = wordOf(node);
    const prefix = words[start + PREFIX_AT] ?? 0;
    // Only a new first or last key can shorten the common prefix, because a key between two others shares their prefix.
    const isOuter = position === (isInner ? 1 : 0) || position === (words[start] ?? 0) - 1;
    const shared = isOuter && prefix > 0 ? this.#sharedOf(node, isInner) : prefix;
    if (shared < prefix) this.#setHeads(node, isInner, shared);
    else this.#setHeads(node, isInner, prefix, position, position + 1);
  }

  /**
   * Sets the length of the node's common prefix, and caches the four bytes after it for the keys from position `first`
   * up to `end`.
   */
  #setHeads(
    node: number,
    isInner: boolean,
    prefix: number,
    first = 0,
    end: number = this.count(node),
  ): void {
    const { words } = this.#pool.slab(node);
    const start = wordOf(node);
    const keys = start + (isInner ? SEPARATOR_AT : CHILD_AT);
    const lengthWord = isInner ? 0 : ENTRY_KEY_WORD;
    words[start + PREFIX_AT] = prefix;
    for (let i = Math.max(first, isInner ? 1 : 0); i < end; i++) {
      words[start + HEAD_AT + i] = headOf(this.#pool, words[keys + i] ?? 0, lengthWord, prefix);
    }
  }

  #makeNode(bytes: number): number {
    const node = this.#pool.take(bytes);
    const { words } = this.#pool.slab(node);
    words[wordOf(node)] = 0;
    words[wordOf(node) + PREFIX_AT] = 0;
    return node;
  }

  #addCount(node: number, change: number): void {
    const { words } = this.#pool.slab(node);
    const at = wordOf(node);
    words[at] = (words[at] ?? 0) + change;
  }

  /** Inserts a value into one of the node's arrays. Call it before the node's count is incremented. */
  #insert(node: number, columnAt: number, position: number, value: number): void {
    const { words } = this.#pool.slab(node);
    const start = wordOf(node);
    const at = start + columnAt + position;
    for (let i = start + columnAt + (words[start] ?? 0); i > at; i--) words[i] = words[i - 1] ?? 0;
    words[at] = value;
  }

  /** Removes a value from one of the node's arrays. Call it before the node's count is decremented. */
  #remove(node: number, columnAt: number, position: number): void {
    const { words } = this.#pool.slab(node);
    const start = wordOf(node);
    const last = start + columnAt + (words[start] ?? 0) - 1;
    for (let i = start + columnAt + position; i < last; i++) words[i] = words[i + 1] ?? 0;
  }

  #copy(from: number, fromWord: number, to: number, toWord: number, count: number): void {
    const source = this.#pool.slab(from).words;
    const target = this.#pool.slab(to).words;
    const start = wordOf(from) + fromWord;
    const at = wordOf(to) + toWord;
    for (let i = 0; i < count; i++) target[at + i] = source[start + i] ?? 0;
  }
}
