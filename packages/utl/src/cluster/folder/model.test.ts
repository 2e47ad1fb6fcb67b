/** Goal: no order or interruption of commands loses a key, or gives a member one that is not its own. Method: a seeded model. */
import { it } from 'vitest';
import { runModel } from '../../testing/cluster-model.js';

it.each([1, 2])('keeps every key, with seed %i', { timeout: 60_000 }, (seed) => runModel(seed, 12));
