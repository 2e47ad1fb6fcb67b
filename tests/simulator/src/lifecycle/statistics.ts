/** Counts how each operation ended. The counts show whether a run has tested anything. */

export type Outcome = 'succeeded' | 'refused' | 'interrupted';

const OUTCOMES: readonly Outcome[] = ['succeeded', 'refused', 'interrupted'];
const COLUMN_WIDTH = 13;

export class OperationCounts {
  readonly #counts = new Map<string, Record<Outcome, number>>();

  count(operation: string, outcome: Outcome, times = 1): void {
    const counts = this.#counts.get(operation) ?? { succeeded: 0, refused: 0, interrupted: 0 };
    counts[outcome] += times;
    this.#counts.set(operation, counts);
  }

  of(operation: string, outcome: Outcome): number {
    return this.#counts.get(operation)?.[outcome] ?? 0;
  }

  add(other: OperationCounts): void {
    for (const [operation, counts] of other.#counts) {
      for (const outcome of OUTCOMES) this.count(operation, outcome, counts[outcome]);
    }
  }

  /** A table with one operation per line. */
  toString(): string {
    const operations = [...this.#counts.keys()].sort();
    const width = Math.max(0, ...operations.map(({ length }) => length));
    const row = (name: string, cell: (outcome: Outcome) => string): string =>
      name.padEnd(width) + OUTCOMES.map((each) => cell(each).padStart(COLUMN_WIDTH)).join('');
    const rows = operations.map((name) => row(name, (outcome) => String(this.of(name, outcome))));
    return [row('', (outcome) => outcome), ...rows].join('\n');
  }
}
