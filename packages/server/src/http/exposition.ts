/**
 * Metrics as plain numbers. Counting touches one number; all other work is done when somebody looks, in pieces: one for each
 * combination of labels.
 */
import { formatBound, head, labelText, line } from './exposition-format.js';
import type { ExpositionForm, MetricType } from './exposition-format.js';

export { formatNumber } from './exposition-format.js';

/** One line's value. Holders keep it and add to it. */
export interface Sample {
  value: number;
}

/** Bounds are upper, inclusive and rising; `counts` has one more, for what is above the last. */
export interface HistogramSample {
  readonly counts: number[];
  sum: number;
}

export interface Family {
  readonly name: string;
  /** The family's lines, with `# HELP` and `# TYPE`; empty when there is nothing to show. */
  text(): string;
  /** The same in either form, made piece by piece. A family without it has `text` for both. */
  pieces?(form: ExpositionForm): Iterable<string>;
}

interface Child<T> {
  readonly values: readonly string[];
  /** As they are printed, made when they first are. */
  labels: string | undefined;
  readonly of: T;
}

/** Children of a family, one for each combination of label values that was used. */
abstract class Labelled<T> implements Family {
  readonly name: string;
  protected readonly help: string;
  protected readonly labelNames: readonly string[];
  readonly #children = new Map<string, Child<T>>();
  /** The child that was asked for last: who counts often mostly counts the same, and needs no key to find it. */
  #last: Child<T> | undefined;

  constructor(name: string, help: string, labelNames: readonly string[]) {
    this.name = name;
    this.help = help;
    this.labelNames = labelNames;
  }

  /** The numbers of these label values, in the order of the label names. */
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

  text(): string {
    return [...this.pieces('prometheus')].join('');
  }

  *pieces(form: ExpositionForm): Generator<string> {
    // A family without labels shows its zero from the start.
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

/** Adds one observation. */
export function observe(bounds: readonly number[], sample: HistogramSample, value: number): void {
  let index = 0;
  while (index < bounds.length && value > (bounds[index] ?? Infinity)) index += 1;
  sample.counts[index] = (sample.counts[index] ?? 0) + 1;
  sample.sum += value;
}

/** A number that is asked for when somebody looks. */
export class AskedFamily implements Family {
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
