/**
 * An ordered map from keys to index entries, as a counted B+tree. Each inner node stores how many *live* keys (keys
 * that exist at the newest revision) are below each child, so counting any range takes two descents. The nodes are
 * off-heap blocks (`tree-nodes.ts`). Invariants:
 * - T1 Keys ascend within each leaf and from leaf to leaf.
 * - T2 The separator before a child is at most every key in that child's subtree, and above every key to its left.
 * - T3 An inner node has the correct count of live keys for each child.
 * - T4 No node except the root is empty.
 * - T5 All leaves are at level 0, at the same depth.
 * - T6 The common prefix length and the four-byte heads that a node caches for searches match its keys.
 */
import { invariant } from '@kv/wire';
import type { Key } from '../model.js';
import type { BlockPool } from './block-pool.js';
import { ENTRY_KEY_WORD } from './key-entries.js';
import type { KeyEntries } from './key-entries.js';
import { copyStart, Probe, readKey, sharedBytes } from './key-text.js';
import { FANOUT_MAX, TreeNodes } from './tree-nodes.js';

/** A node with fewer children than this is merged with a neighbour, if the merged node still has room to spare. */
const FANOUT_LOW = 16;

/**
 * A path from the root to a position in a leaf. For each level, it holds the node and the position taken in that node.
 */
class Path {
  readonly nodes: number[] = [];
  readonly positions: number[] = [];
  /** Whether the path ends after the last key of the whole tree. */
  isAtEnd = false;
}

export class KeyTree {
  readonly #entries: KeyEntries;
  readonly #pool: BlockPool;
  readonly #nodes: TreeNodes;
  /** The search key of the most recent lookup. */
  readonly probe: Probe;
  /** The path that the most recent `locate` took. */
  readonly #path = new Path();
  readonly #walkStart = new Path();
  readonly #walkEnd = new Path();
  #root: number;
  /** The level of the root, which is 0 while the root is a leaf. */
  #height = 0;
  #keyCount = 0;
  #liveCount = 0;

  constructor(pool: BlockPool, entries: KeyEntries) {
    this.#pool = pool;
    this.#entries = entries;
    this.probe = new Probe(pool);
    this.#nodes = new TreeNodes(pool, this.probe);
    this.#root = this.#nodes.make();
  }

  /** The number of keys in the tree, including deleted ones. */
  get size(): number {
    return this.#keyCount;
  }

  /** The number of keys that exist at the newest revision. */
  get live(): number {
    return this.#liveCount;
  }

  /**
   * Returns the index entry of `key`, or 0 if it is not in the tree. The tree remembers the position until the next
   * lookup, for `insertLocated`, `addLive` and `removeLocated`.
   */
  locate(key: Key): number {
    this.probe.set(key);
    return this.locateProbe();
  }

  /** Looks a key up like `locate`, but takes the search key that is already in `probe`. */
  locateProbe(): number {
    return this.#descend(this.#path);
  }

  /**
   * Like `locateProbe`, with a fast path for keys that arrive in ascending order: if the previous lookup ended after
   * the last key of the tree and this key is greater still, no descent is needed.
   */
  locateNext(): number {
    const path = this.#path;
    return path.isAtEnd && this.#nodes.isAboveLast(path.nodes[0] ?? 0) ? 0 : this.#descend(path);
  }

  /** Inserts an entry at the position where the last lookup failed to find its key. */
  insertLocated(entry: number): void {
    const nodes = this.#nodes;
    const path = this.#path;
    const leaf = path.nodes[0] ?? 0;
    nodes.insertEntry(leaf, path.positions[0] ?? 0, entry);
    this.#keyCount++;
    if (this.#entries.isLive(entry)) this.addLive(1);
    if (nodes.count(leaf) > FANOUT_MAX) {
      this.#splitPath();
      if (path.isAtEnd) this.#goToEnd();
    } else if (path.isAtEnd) path.positions[0] = nodes.count(leaf);
  }

  /**
   * Updates the counts of existing keys in the nodes along the last lookup's path, after its key was created (1) or
   * deleted (-1).
   */
  addLive(change: 1 | -1): void {
    const { nodes, positions } = this.#path;
    this.#liveCount += change;
    for (let level = this.#height; level > 0; level--) {
      this.#nodes.addLive(nodes[level] ?? 0, positions[level] ?? 0, change);
    }
  }

  /**
   * Removes the key that the last lookup found from the tree. Its newest record must be a tombstone. The caller must
   * free the key's index entry.
   */
  removeLocated(): void {
    this.#nodes.removeEntry(this.#path.nodes[0] ?? 0, this.#path.positions[0] ?? 0);
    this.#path.isAtEnd = false;
    this.#keyCount--;
    this.#mergePath();
  }

  /** Returns the number of live (not deleted) keys that sort before `key`. */
  rank(key: Key): number {
    this.locate(key);
    const { nodes, positions } = this.#path;
    let rank = 0;
    for (let level = this.#height; level > 0; level--) {
      rank += this.#nodes.liveBefore(nodes[level] ?? 0, positions[level] ?? 0);
    }
    const leaf = nodes[0] ?? 0;
    const position = positions[0] ?? 0;
    // Usually no key of a leaf is deleted. The position in the leaf then equals the number of live keys before it, and
    // no entry needs to be examined.
    const live =
      this.#height === 0 ? this.#liveCount : this.#nodes.live(nodes[1] ?? 0, positions[1] ?? 0);
    if (live === this.#nodes.count(leaf)) return rank + position;
    return rank + this.#liveIn(leaf, 0, position);
  }

  /**
   * Calls `visit` with each entry whose key is in `[start, end)`, in key order, until it returns false. An undefined
   * `end` means no upper bound. The tree must not change during the walk. With `skipsDeleted`, it leaves out the subtrees that have no live key.
   */
  walk(
    start: Key,
    end: Key | undefined,
    visit: (entry: number) => boolean,
    skipsDeleted: boolean = false,
  ): void {
    if (end !== undefined && end <= start) return;
    this.probe.set(start);
    this.#descend(this.#walkStart);
    if (end !== undefined) {
      this.probe.set(end);
      this.#descend(this.#walkEnd);
    }
    this.#walkNode(this.#root, this.#height, true, end !== undefined, skipsDeleted, visit);
  }

  /**
   * Like a `walk` to the end, but first moves each node, separator and entry on its way out of slabs that are being drained.
   *
   * The tree may change between the calls of one pass. An entry keeps its key, so it cannot get behind the position of the pass. A node or
   * separator that was not visited yet can only come to lie behind it through a merge or a removal; the next pass then moves it.
   */
  relocate(start: Key, visit: (entry: number) => boolean): void {
    this.probe.set(start);
    this.#descend(this.#walkStart);
    // The remembered path has the old addresses.
    this.#path.isAtEnd = false;
    this.#root = this.#pool.relocate(this.#root);
    this.#relocateBelow(this.#root, this.#height, true, visit);
  }

  #relocateBelow(
    node: number,
    level: number,
    isFirst: boolean,
    visit: (entry: number) => boolean,
  ): boolean {
    const nodes = this.#nodes;
    if (level > 0) nodes.relocateSeparators(node);
    const from = isFirst ? (this.#walkStart.positions[level] ?? 0) : 0;
    for (let i = from; i < nodes.count(node); i++) {
      const child = nodes.relocateChild(node, i);
      const goesOn =
        level === 0
          ? visit(child)
          : this.#relocateBelow(child, level - 1, isFirst && i === from, visit);
      if (!goesOn) return false;
    }
    return true;
  }

  /** Checks the tree's invariants T1 to T6 (see the file header). It takes O(n). */
  verify(): void {
    const seen = { previous: undefined as Key | undefined, keys: 0 };
    const live = this.#verifyNode(this.#root, this.#height, undefined, seen);
    invariant(live === this.#liveCount, 'T3 the tree counts all live keys', { live });
    invariant(seen.keys === this.#keyCount, 'the map knows its size', { seen: seen.keys });
  }

  /**
   * Descends to the position of the search key and records the way in `path`. Returns the entry there if it has the
   * same key, and otherwise 0.
   */
  #descend(path: Path): number {
    const nodes = this.#nodes;
    let node = this.#root;
    // The length of a prefix that the search key is known to share with all keys below the current node. Comparisons
    // skip it.
    let known = 0;
    let isLast = true;
    for (let level = this.#height; level > 0; level--) {
      const separator = nodes.search(node, true, known);
      const child = nodes.isFound ? separator : separator - 1;
      if (child + 1 < nodes.count(node)) {
        isLast = false;
        // This child lies between two separators, so the search key and all of the child's keys share the separators'
        // common prefix.
        if (child > 0) known = Math.max(known, nodes.prefix(node));
      }
      path.nodes[level] = node;
      path.positions[level] = child;
      node = nodes.child(node, child);
    }
    const position = nodes.search(node, false, known);
    path.nodes[0] = node;
    path.positions[0] = position;
    path.isAtEnd = isLast && position === nodes.count(node);
    return nodes.isFound ? nodes.child(node, position) : 0;
  }

  #goToEnd(): void {
    const path = this.#path;
    const nodes = this.#nodes;
    let node = this.#root;
    for (let level = this.#height; level > 0; level--) {
      path.nodes[level] = node;
      path.positions[level] = nodes.count(node) - 1;
      node = nodes.child(node, nodes.count(node) - 1);
    }
    path.nodes[0] = node;
    path.positions[0] = nodes.count(node);
  }

  #walkNode(
    node: number,
    level: number,
    isFirst: boolean,
    isLast: boolean,
    skipsDeleted: boolean,
    visit: (entry: number) => boolean,
  ): boolean {
    const nodes = this.#nodes;
    const from = isFirst ? (this.#walkStart.positions[level] ?? 0) : 0;
    if (level === 0) {
      const end = isLast ? (this.#walkEnd.positions[0] ?? 0) : nodes.count(node);
      for (let i = from; i < end; i++) if (!visit(nodes.child(node, i))) return false;
      return true;
    }
    const last = isLast ? (this.#walkEnd.positions[level] ?? 0) : nodes.count(node) - 1;
    for (let i = from; i <= last; i++) {
      if (skipsDeleted && nodes.live(node, i) === 0) continue;
      const child = nodes.child(node, i);
      const goesOn = this.#walkNode(
        child,
        level - 1,
        isFirst && i === from,
        isLast && i === last,
        skipsDeleted,
        visit,
      );
      if (!goesOn) return false;
    }
    return true;
  }

  #liveIn(leaf: number, from: number, to: number): number {
    let live = 0;
    for (let i = from; i < to; i++) if (this.#entries.isLive(this.#nodes.child(leaf, i))) live++;
    return live;
  }

  /** Splits the leaf of the last lookup, and then each ancestor that overflows as a result. */
  #splitPath(): void {
    const nodes = this.#nodes;
    const path = this.#path;
    for (let level = 0; ; level++) {
      const node = path.nodes[level] ?? 0;
      const count = nodes.count(node);
      // After an insert at the end of a node, move only the new item to the new node. Keys that arrive in order then
      // leave full nodes behind instead of half-full ones.
      const isAppend = (path.positions[level] ?? 0) >= count - 2 + (level === 0 ? 1 : 0);
      const cut = isAppend ? count - 1 : count >> 1;
      const separator = level === 0 ? this.#separate(node, cut) : nodes.separator(node, cut);
      const right = nodes.split(node, cut, level > 0);
      const live =
        level === 0
          ? this.#liveIn(right, 0, count - cut)
          : nodes.liveBefore(right, nodes.count(right));
      if (level === this.#height) {
        this.#root = nodes.makeInner(node, this.#liveCount - live);
        nodes.insertChild(this.#root, 1, right, live, separator);
        this.#height++;
        return;
      }
      const parent = path.nodes[level + 1] ?? 0;
      const position = path.positions[level + 1] ?? 0;
      nodes.insertChild(parent, position + 1, right, live, separator);
      nodes.addLive(parent, position, -live);
      if (nodes.count(parent) <= FANOUT_MAX) return;
    }
  }

  /**
   * After a removal, merges the leaf with a neighbour if it has become small, and does the same for its ancestors.
   * Empty nodes are freed.
   */
  #mergePath(): void {
    const nodes = this.#nodes;
    const path = this.#path;
    for (let level = 0; level < this.#height; level++) {
      const node = path.nodes[level] ?? 0;
      if (nodes.count(node) >= FANOUT_LOW) break;
      const parent = path.nodes[level + 1] ?? 0;
      const position = path.positions[level + 1] ?? 0;
      if (nodes.count(node) === 0) {
        nodes.removeChild(parent, position);
        nodes.release(node);
      } else if (!nodes.tryMerge(parent, position, level > 0, FANOUT_MAX - FANOUT_LOW)) {
        nodes.tryMerge(parent, position - 1, level > 0, FANOUT_MAX - FANOUT_LOW);
      }
    }
    while (this.#height > 0 && nodes.count(this.#root) <= 1) {
      const root = this.#root;
      this.#height--;
      if (nodes.count(root) === 1) this.#root = nodes.child(root, 0);
      else {
        this.#height = 0;
        this.#root = nodes.make();
      }
      nodes.release(root);
    }
  }

  /**
   * Allocates the separator for splitting a leaf before position `cut`: the shortest prefix of the key at `cut` that is
   * greater than the key before it.
   */
  #separate(leaf: number, cut: number): number {
    const nodes = this.#nodes;
    const pool = this.#pool;
    const greater = nodes.child(leaf, cut);
    const shared = sharedBytes(pool, nodes.child(leaf, cut - 1), greater, ENTRY_KEY_WORD);
    return copyStart(pool, greater, ENTRY_KEY_WORD, shared + 1);
  }

  #verifyNode(
    node: number,
    level: number,
    min: Key | undefined,
    seen: { previous: Key | undefined; keys: number },
  ): number {
    const nodes = this.#nodes;
    const entries = this.#entries;
    const count = nodes.count(node);
    invariant(count > 0 || (level === 0 && this.#height === 0), 'T4 a node is not empty');
    invariant(count <= FANOUT_MAX, 'a node is not too full', { count });
    invariant(nodes.hasRightHeads(node, level > 0), 'T6 heads are those of the keys');
    let live = 0;
    for (let i = 0; i < count; i++) {
      const child = nodes.child(node, i);
      if (level > 0) {
        const bound = i === 0 ? min : readKey(this.#pool, nodes.separator(node, i), 0);
        const isAbove = i === 0 || (seen.previous !== undefined && seen.previous < (bound ?? ''));
        invariant(isAbove, 'T2 a separator is above what precedes it', { bound });
        const below = this.#verifyNode(child, level - 1, bound, seen);
        invariant(below === nodes.live(node, i), 'T3 live keys are counted', { below });
        live += below;
        continue;
      }
      const key = entries.key(child);
      invariant(seen.previous === undefined || seen.previous < key, 'T1 keys ascend', { key });
      invariant(min === undefined || min <= key, 'T2 a separator bounds its keys', { key });
      seen.previous = key;
      seen.keys++;
      if (entries.isLive(child)) live++;
    }
    return live;
  }
}
