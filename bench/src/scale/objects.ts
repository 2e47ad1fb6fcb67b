/** The objects of a very large cluster. Keys and values follow from an object's number and version, so only a few bytes are kept for each. */
import { Random } from '../kubernetes/random.js';
import { fillValue } from '../kubernetes/values.js';

/** Scatters the numbers, so that objects are not written in the order of their keys. */
const scatter = (n: number): number => Math.imul(n ^ (n >>> 15), 0x9e3779b1) >>> 0;

export class Objects {
  readonly count: number;
  /** The acknowledged state of each object. Its version counts the writes after the load. */
  readonly modRevisions: Uint32Array;
  readonly versions: Uint16Array;

  constructor(count: number) {
    this.count = count;
    this.modRevisions = new Uint32Array(count);
    this.versions = new Uint16Array(count);
  }

  keyOf(n: number): string {
    const hash = scatter(n);
    return `/registry/${n % 3 === 0 ? 'pods' : 'configmaps'}/namespace-${hash % 5000}/${hash.toString(16)}-${n}`;
  }

  /** A third are pods of 4 to 10 kB, and the others have 1 kB. That is 3 kB on average. */
  bytesOf(n: number): number {
    return n % 3 === 0 ? 4000 + (scatter(n) % 6001) : 1000;
  }

  fill(value: Buffer, n: number, version: number): Buffer {
    fillValue(value, new Random(n + version * this.count));
    return value;
  }

  valueOf(n: number, version: number): Buffer {
    return this.fill(Buffer.allocUnsafe(this.bytesOf(n)), n, version);
  }
}
