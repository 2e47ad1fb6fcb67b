/** Goal: no order or interruption of commands loses or misplaces a key, takes a change back silently, or repeats a revision. Method: a seeded model. */
import { expect, it } from 'vitest';
import { runModel } from '../../testing/cluster-model.js';
import { runOperators } from '../../testing/cluster-operators.js';

it('keeps every key', () => runModel(1, 12));

it('keeps two operators from undoing each other', async () => {
  const reached = await runOperators(2, 20);
  expect(reached).toContain('a diverged copy is refused');
  expect(reached).toContain('a restored cluster is restored again');
});
