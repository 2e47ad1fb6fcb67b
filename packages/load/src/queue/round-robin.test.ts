/** Goal: the fair queue without costs is exactly a round robin, also when clients leave. Method: seeded operations against a list of lists. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { RoundRobin } from './round-robin.js';

interface Step {
  readonly host: string;
  readonly address: string;
  readonly leaving: AbortController;
}

/** Keeps hosts and connections in the order in which they are served. */
class Model {
  steps: Step[] = [];
  #order: string[] = [];

  add(step: Step): void {
    this.steps.push(step);
    this.#order = [...new Set([...this.#order, step.host, step.address])];
  }

  remove(step: Step): void {
    this.steps = this.steps.filter((other) => other !== step);
    const names = this.steps.flatMap(({ host, address }) => [host, address]);
    this.#order = this.#order.filter((name) => names.includes(name));
  }

  next(): Step | undefined {
    const host = this.#order.find((name) => !name.includes(':')) ?? '';
    const address = this.#order.find((name) => name.startsWith(`${host}:`)) ?? '';
    const step = this.steps.find((each) => each.address === address);
    this.#order = [
      ...this.#order.filter((name) => name !== host && name !== address),
      host,
      address,
    ];
    if (step !== undefined) this.remove(step);
    else this.#order = [];
    return step;
  }
}

const operation = fc.record({
  type: fc.constantFrom('add', 'add', 'add', 'leave', 'run'),
  n: fc.nat(1000),
});

it('serves hosts and their connections in turn, and a host keeps its position when one of its connections leaves', async () => {
  const operations = fc.array(operation, { minLength: 100, maxLength: 300 });
  const property = fc.property(operations, async (all) => {
    const [queue, model] = [new RoundRobin(), new Model()];
    const turns = new Map<Step | undefined, Promise<unknown>>();
    const served: Step[] = [];
    const runNext = async (): Promise<void> => {
      const expected = model.next();
      expect(queue.runNext()).toBe(expected !== undefined);
      await Promise.resolve();
      expect(served.pop()).toBe(expected);
    };
    for (const { type, n } of all) {
      const waiting = model.steps[n % model.steps.length];
      if (type === 'add') {
        const host = `h${n % 9}`;
        const step = { host, address: `${host}:${n % 7}`, leaving: new AbortController() };
        const turn = queue.turn({ address: step.address }, step.leaving.signal);
        turns.set(
          step,
          turn.then(() => served.push(step)),
        );
        model.add(step);
      } else if (type === 'leave' && waiting !== undefined) {
        waiting.leaving.abort(new Error('gone'));
        model.remove(waiting);
        await expect(turns.get(waiting)).rejects.toThrow('gone');
      } else await runNext();
      expect(queue.size).toBe(model.steps.length);
    }
    while (model.steps.length > 0) await runNext();
    expect(queue.runNext()).toBe(false);
  });
  await fc.assert(property, { numRuns: 30 });
});
