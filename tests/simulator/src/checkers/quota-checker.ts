/** Follows the quotas by prefix through the log. It tells the naive store which writes fit, and compares each member's use with a recount. */
import type { Member } from '@kv/member';
import { quotas as feature, type decodeCommand } from '@kv/member/internals';
import type { RequestOp } from '@kv/proto';
import { promised } from '../violation.js';
import { inRange, keyText, type KeyModel } from './key-model.js';
import { changeQuotas, fits, RuleCounts, useOf } from './quota-rules.js';
import type { KeySizes, Quotas } from './quota-rules.js';

/** The quotas and the store's revision from a log index on. */
interface Version {
  readonly index: number;
  readonly revision: number;
  readonly quotas: Quotas;
}

export class QuotaChecker {
  readonly counts: RuleCounts = new RuleCounts();
  /** How often the use of a quota on a member was compared with a recount. */
  recounts = 0;
  readonly #keys: KeyModel;
  #quotas: Quotas = new Map();
  /** In ascending order of log index. Empty until the first quota. */
  readonly #versions: Version[] = [];

  constructor(keys: KeyModel) {
    this.#keys = keys;
  }

  get isCounting(): boolean {
    return [...this.#quotas.values()].some(({ since }) => since !== undefined);
  }

  /** Applies the next log entry. `revision` is the store's revision after it, and `isOn` says whether the feature is enabled then. */
  apply(
    index: number,
    command: ReturnType<typeof decodeCommand>,
    revision: number,
    isOn: boolean,
  ): void {
    if (!isOn) this.#quotas = new Map();
    else if (command.type === 'featureEntry' && command.feature === feature) {
      this.#quotas = changeQuotas({ quotas: this.#quotas, revision }, command, this.counts);
    }
    if (isOn || this.#versions.length > 0) {
      this.#versions.push({ index, revision, quotas: this.#quotas });
    }
  }

  /** Whether the quotas allow a request that runs these operations on the store at `revision`. */
  allows(ops: readonly RequestOp['request'][], revision: number): boolean {
    if (this.#quotas.size === 0) return true;
    const before = this.#sizesAt(revision);
    const after = new Map(before);
    const putKeys: string[] = [];
    for (const op of ops) {
      if (op?.$case === 'requestPut') {
        const key = keyText(op.value.key);
        putKeys.push(key);
        if (!op.value.ignoreValue) after.set(key, { valueBytes: op.value.value.length });
      } else if (op?.$case === 'requestDeleteRange') {
        const [start, end] = [keyText(op.value.key), keyText(op.value.rangeEnd)];
        for (const key of after.keys()) if (inRange(key, start, end)) after.delete(key);
      }
    }
    return fits({ quotas: this.#quotas, keys: before }, after, putKeys, this.counts);
  }

  /** Checks the limits and the use of each quota on a member that has applied the log up to `index`. */
  compare(who: string, member: Member, index: number): void {
    const version = this.#versions.findLast((each) => each.index <= index);
    if (version === undefined) return;
    const sizes = this.#sizesAt(version.revision);
    const expected = Array.from(version.quotas, ([prefix, limits]) =>
      textOf(prefix, limits, limits.since === undefined ? useOf(sizes, prefix) : undefined),
    );
    const actual = member
      .quotas()
      .map((quota) => textOf(quota.prefix, quota.limits, quota.isCounting ? undefined : quota));
    this.recounts += actual.length;
    const [found, wanted] = [actual, expected].map((rows) => rows.sort().join('; '));
    promised(found === wanted, 'state-machine', () => {
      return `${who} has the quotas [${found}] after entry ${index}, but a recount gives [${wanted}]`;
    });
  }

  #sizesAt(revision: number): KeySizes {
    const pairs = this.#keys.list('', '\0', revision);
    return new Map(pairs.map(({ key, value }) => [keyText(key), { valueBytes: value.length }]));
  }
}

interface Amount {
  readonly bytes: number;
  readonly keys: number;
}

/** `use` is undefined while the quota is being counted. */
function textOf(prefix: string, limit: Amount, use: Amount | undefined): string {
  const [bytes, keys] = [use?.bytes ?? '?', use?.keys ?? '?'];
  return `${JSON.stringify(prefix)} ${bytes} of ${limit.bytes} bytes, ${keys} of ${limit.keys} keys`;
}
