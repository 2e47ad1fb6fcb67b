// Goal: a lone writer is measured on a process that has just started, and on a warm one. Method: the names of the workloads, in order.
import { expect, it } from 'vitest';
import type { LoadGenerator } from '../generators.js';
import { shapeWorkloads } from './shapes.js';

const namesOf = (...connections: readonly number[]): readonly string[] =>
  shapeWorkloads(
    connections.map((count) => ({ connections: count, streams: 1 })),
    {} as LoadGenerator,
    3,
  ).map(({ name }) => name);

it('repeats a lone writer behind the other puts', () => {
  expect(namesOf(1, 100)).toEqual(['put 1x1', 'put 100x1', 'put 1x1, warm']);
});

it('does not where nothing warms the process in between, or the first time was warm', () => {
  expect(namesOf(1)).toEqual(['put 1x1']);
  expect(namesOf(100, 1)).toEqual(['put 100x1', 'put 1x1']);
});
