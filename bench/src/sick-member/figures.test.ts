/** Goal: the figures count what the report says, and a wrong response is no result. Method: short histories. */
import { expect, test } from 'vitest';
import { figuresOf, type Observation } from './figures.js';

const SPAN = { faultMs: 100, healedMs: 1000, endMs: 2000 };
const seen = (
  kind: Observation['kind'],
  sentMs: number,
  atMs: number,
  revision = 0,
  error = '',
): Observation => ({ kind, sentMs, atMs, revision, error, member: 0 });
const HISTORY = [
  seen('read', 10, 20, 0, 'before the fault'),
  seen('write', 110, 120, 2),
  seen('event', 0, 150, 2),
  seen('write', 130, 140, 0, 'no leader'),
  seen('write', 700, 720, 3),
  seen('read', 710, 730, 2),
  seen('event', 0, 920, 3),
  seen('sessionLost', 0, 1500),
];

test('counts the requests of the fault, and the lag of a watch that never catches up', () => {
  expect(figuresOf(HISTORY, 1, SPAN)).toEqual({
    failedPercent: 25,
    gapMs: 600,
    writeP90Ms: 5000,
    settledP90Ms: 5000,
    sessionsLost: 1,
    watchLagMs: 200,
  });
  expect(figuresOf(HISTORY, 2, SPAN).watchLagMs).toBe(1880);
});

test('measures the latency after the first two seconds of a fault separately', () => {
  const history = [...HISTORY, seen('write', 2200, 2207, 4), seen('write', 4200, 4900, 5)];
  expect(figuresOf(history, 1, { ...SPAN, healedMs: 5000, endMs: 6000 }).settledP90Ms).toBe(7);
});

test.each([
  [seen('read', 800, 810, 2), 'a read returned revision 2 after revision 3'],
  [seen('write', 800, 810, 3), 'a write returned revision 3 after revision 3'],
  [seen('event', 0, 950, 5), 'a watch got revision 5 after 3'],
])('refuses a history with %j', (wrong, message) => {
  expect(() => figuresOf([...HISTORY, wrong], 1, SPAN)).toThrow(message);
});
