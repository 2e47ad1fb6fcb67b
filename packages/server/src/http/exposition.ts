/**
 * Metric families that store their values as plain numbers. Updating a metric only changes a number. All formatting
 * happens during a scrape, in small pieces: one for each combination of label values.
 */
import { formatBound, head, labelText, line } from './exposition-format.js';
import type { ExpositionForm, MetricType } from './exposition-format.js';

export { formatNumber } from './exposition-format.js';

/** The value of one time series. Code that counts often keeps this object and adds to `value` directly. */
export interface Sample {
  value: number;
}

/**
 * The data of one histogram series. `counts[i]` counts the observations in bucket i, whose upper bound is inclusive.
 * One extra element counts the observations above the highest bound.
 */
export interface HistogramSample {
  readonly counts: number[];
  sum: number;
}

export interface Family {
  readonly name: string;
  /**
   * Returns the family in the Prometheus text format, including `# HELP` and `# TYPE`. Empty if the family has no
   * samples.
   */
  text(): string;
  /**
   * Produces the family's text piece by piece, in the given format. If a family lacks this method, `text` is used for
   * both formats.
   */
  pieces?(form: ExpositionForm): Iterable<string>;
  readonly prune?: (isObsolete: IsObsolete) => void;
}

/** See `Metrics.pruneSeries`. */
export type IsObsolete = (labelName: string, label: string, isZero: boolean) => boolean;

interface Child<T> {
  readonly values: readonly string[];
  /** The formatted labels. They are computed at the first scrape and cached here. */
  labels: string | undefined;
  readonly of: T;
}

/** A metric family with one child (one time series) for each combination of label values that has been used. */
abstract class Labelled<T> implements Family {
  readonly name: string;
  protected readonly help: string;
  protected readonly labelNames: readonly string[];
  readonly #children = new Map<string, Child<T>>();
  /**
   * The most recently used child. Hot paths usually update the same series again, and this cache saves them from
   * building a map key.
   */
  #last: Child<T> | undefined;

  constructor(name: string, help: string, labelNames: readonly string[]) {
    this.name = name;
    this.help = help;
    this.labelNames = labelNames;
  }

  /**
   * Returns the series with these label values, which are given in the order of the label names. Creates the series if
   * necessary.
   */
  child(...values: readonly string[]): T {
    if (this.#last !== undefined && areSame(this.#last.values, values)) return this.#last.of;
    const key = values.length === 1 ? (values[0] ?? '') : values.join('\u0000');
    let found = this.#children.get(key);
    if (found === undefined) {
      found = { values, labels: undefined, of: this.empty() };
      this.#children.set(key, found);
    }
    this.#last = found;
    return found.of;
  }

  readonly prune?: (isObsolete: IsObsolete) => void = (isObsolete) => {
    for (const [key, { values, of }] of this.#children) {
      const isZero = (of as Partial<Sample>).value === 0;
      if (!this.labelNames.some((name, at) => isObsolete(name, values[at] ?? '', isZero))) continue;
      this.#children.delete(key);
      this.#last = undefined;
    }
  };

  text(): string {
    return [...this.pieces('prometheus')].join('');
  }

  *pieces(form: ExpositionForm): Generator<string> {
    // A family without labels is exposed with the value zero even before its first update.
    if (this.labelNames.length === 0) this.child();
    if (this.#children.size === 0) return;
    yield head(this.name, this.help, this.type, form);
    for (const child of this.#children.values()) {
      child.labels ??= labelText(this.labelNames, child.values);
      yield this.lines(child.labels, child.of, form);
    }
  }

  protected abstract get type(): MetricType;
  protected abstract empty(): T;
  protected abstract lines(labels: string, of: T, form: ExpositionForm): string;
}

export class ValueFamily extends Labelled<Sample> {
  protected readonly type: 'counter' | 'gauge';

  constructor(
    type: 'counter' | 'gauge',
    name: string,
    help: string,
    labelNames: readonly string[] = [],
  ) {
    super(name, help, labelNames);
    this.type = type;
  }

  protected override empty(): Sample {
    return { value: 0 };
  }

  protected override lines(labels: string, of: Sample): string {
    return line(this.name, labels, of.value);
  }
}

export class HistogramFamily extends Labelled<HistogramSample> {
  readonly bounds: readonly number[];

  constructor(
    name: string,
    help: string,
    bounds: readonly number[],
    labelNames: readonly string[] = [],
  ) {
    super(name, help, labelNames);
    this.bounds = bounds;
  }

  protected override get type(): MetricType {
    return 'histogram';
  }

  protected override empty(): HistogramSample {
    return { counts: [], sum: 0 };
  }

  protected override lines(labels: string, of: HistogramSample, form: ExpositionForm): string {
    const others = labels === '' ? '' : `${labels},`;
    let total = 0;
    let text = '';
    for (let index = 0; index <= this.bounds.length; index++) {
      total += of.counts[index] ?? 0;
      const bound = formatBound(this.bounds[index] ?? Infinity, form);
      text += line(`${this.name}_bucket`, `${others}le="${bound}"`, total);
    }
    return (
      text + line(`${this.name}_sum`, labels, of.sum) + line(`${this.name}_count`, labels, total)
    );
  }
}

/** Records one observation in a histogram. */
export function observe(bounds: readonly number[], sample: HistogramSample, value: number): void {
  let index = 0;
  while (index < bounds.length && value > (bounds[index] ?? Infinity)) index += 1;
  sample.counts[index] = (sample.counts[index] ?? 0) + 1;
  sample.sum += value;
}

/** A metric without labels whose value is read from a callback at each scrape. */
export class CallbackFamily implements Family {
  readonly name: string;
  readonly #type: 'counter' | 'gauge';
  readonly #help: string;
  readonly #read: () => number;

  constructor(type: 'counter' | 'gauge', name: string, help: string, read: () => number) {
    this.#type = type;
    this.name = name;
    this.#help = help;
    this.#read = read;
  }

  text(): string {
    return [...this.pieces('prometheus')].join('');
  }

  pieces(form: ExpositionForm): readonly string[] {
    return [head(this.name, this.#help, this.#type, form), line(this.name, '', this.#read())];
  }
}

function areSame(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let n = 0; n < a.length; n++) if (a[n] !== b[n]) return false;
  return true;
}

/** A metric whose series are read at each scrape, so that a series disappears when it no longer applies. */
export function sampledFamily(
  name: string,
  help: string,
  labelNames: readonly string[],
  read: () => readonly (readonly [value: number, ...labels: string[]])[],
  type: 'counter' | 'gauge' = 'gauge',
): Family {
  const sample = (): ValueFamily => {
    const family = new ValueFamily(type, name, help, labelNames);
    for (const [value, ...labels] of read()) family.child(...labels).value = value;
    return family;
  };
  return { name, text: () => sample().text(), pieces: (form) => sample().pieces(form) };
}
