/** Checks the plans of the long campaign, and its planted defects, without starting a member. */
import { expect, test } from 'vitest';
import { ACTION_NAMES } from './actions.js';
import { DEFECT_NAMES, plantingModule } from './defects.js';
import { FEATURE_NAMES } from './features.js';
import { argumentsOf, parsePlan, planOf } from './plan.js';

const PLANS = Array.from({ length: 50 }, (_, n) => planOf(n + 1));

test('seeds 1 to 50 have every feature and every action at least five times', () => {
  const all = PLANS.flatMap(({ features, steps }) => [
    ...features,
    ...steps.map(({ action }) => action),
  ]);
  const isRare = (name: string): boolean => all.filter((each) => each === name).length < 5;
  expect([...FEATURE_NAMES, ...ACTION_NAMES].filter(isRare)).toEqual([]);
});

test('the printed arguments give the same plan again', () => {
  for (const plan of PLANS) {
    const [, features = '', , steps = ''] = argumentsOf(plan).split(' ');
    expect(parsePlan(features, steps)).toEqual(plan);
  }
});

test.each([
  ['tsl', 'kill', /"tsl" is not one of/],
  ['tls', 'kill:2', /"kill:2" is not one of/],
  ['tls', 'pause:m1:1', /pause has no variant 1/],
])('refuses the features %s with the steps %s', (features, steps, error) => {
  expect(() => parsePlan(features, steps)).toThrow(error);
});

test.each(DEFECT_NAMES)('the code that the defect %s rewrites exists', (name) => {
  expect(plantingModule(name)).toMatch(/^data:/);
});
