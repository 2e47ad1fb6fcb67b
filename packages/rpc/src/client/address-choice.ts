/**
 * Chooses among the addresses of a host name. One name often stands for all members of a cluster. Node moves on to the next address only if
 * the TCP connection fails, but a member that is frozen, has no leader or has stepped aside still accepts it. So each new socket begins with
 * the address whose last failure is the oldest.
 */
import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

const REMEMBERED_MAX = 256;

/**
 * The `address:port` of recent failures, oldest first. It is shared by the process, because some callers create a new channel for each attempt.
 * It holds addresses rather than positions, because name servers shuffle their responses.
 */
const failures = new Set<string>();

/** The addresses of one socket. */
export class AddressChoice {
  readonly #port: number;
  /** The addresses of the preferred family. Those of the other family usually belong to the same members. */
  #preferred: readonly string[] = [];

  constructor(port: number) {
    this.#port = port;
  }

  /** How many members the name may stand for. It is 0 until the lookup has succeeded. */
  get count(): number {
    return this.#preferred.length;
  }

  /** Returns a lookup with the same results, in the order in which to try them. */
  ordering(lookup: LookupFunction): LookupFunction {
    return (host, options, callback) => {
      lookup(host, options, (error, found, family) => {
        callback(error, typeof found === 'string' ? found : this.#order(found), family);
      });
    };
  }

  #order(found: readonly LookupAddress[]): LookupAddress[] {
    const keyOf = ({ address }: LookupAddress): string => `${address}:${this.#port}`;
    const oldestFirst = [...failures];
    const rank = (each: LookupAddress): number => oldestFirst.indexOf(keyOf(each));
    const ordered = [...found].sort((a, b) => a.family - b.family || rank(a) - rank(b));
    const preferred = ordered.filter(({ family }) => family === ordered[0]?.family);
    this.#preferred = [...new Set(preferred.map(keyOf))];
    return ordered;
  }

  /** Records a failure of these addresses, as Node lists them for a socket. Returns how many of them are included in `count`. */
  failed(attempted: readonly string[]): number {
    for (const key of attempted) {
      failures.delete(key);
      failures.add(key);
    }
    for (const oldest of failures) if (failures.size > REMEMBERED_MAX) failures.delete(oldest);
    return attempted.filter((key) => this.#preferred.includes(key)).length;
  }
}
