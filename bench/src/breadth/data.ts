/** The keys and values of one round. Both sides get the same ones, and each round has a new seed. */
import { Random } from '../kubernetes/random.js';

export const VALUE_BYTES = 256;
const POOL_BYTES = 1024 * 1024;

export const bytes = (text: string): Buffer => Buffer.from(text);

/** The range of all keys below a prefix that ends with a slash. */
export const below = (prefix: string): { key: Buffer; rangeEnd: Buffer } => ({
  key: bytes(prefix),
  rangeEnd: bytes(`${prefix.slice(0, -1)}0`),
});

export class Data {
  readonly #salt: number;
  readonly #pool: Buffer;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#salt = random.word();
    const noise = Int32Array.from({ length: POOL_BYTES / 4 }, () => random.word());
    // The values are text, so that every interface and tool can carry them.
    this.#pool = bytes(Buffer.from(noise.buffer).toString('base64url'));
  }

  /** Different numbers give different names, whose order is unrelated to that of the numbers. */
  name(n: number): string {
    return this.#mixed(n).toString(16).padStart(8, '0');
  }

  key(prefix: string, n: number): Buffer {
    return bytes(prefix + this.name(n));
  }

  value(n: number, length: number = VALUE_BYTES): Buffer {
    const start = this.#mixed(n) % (this.#pool.length - length);
    return this.#pool.subarray(start, start + length);
  }

  /** Each step can be undone, so no two numbers have the same result. */
  #mixed(n: number): number {
    const product = Math.imul(n ^ this.#salt, 0x9e3779b1);
    return Math.imul(product ^ (product >>> 15), 0x85ebca6b) >>> 0;
  }
}
