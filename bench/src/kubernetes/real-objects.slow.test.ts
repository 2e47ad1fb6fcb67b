/**
 * Goal: the generated objects are well formed, and give a store no more to share than the recorded ones. Method: compress both against
 * what a store might use, and look for each object's names in its value.
 */
import { expect, test } from 'vitest';
import { applicationOf, readFixture } from '../recording/fixture.js';
import { likenessOf } from '../recording/likeness.js';
import { tokensOfValue } from '../recording/tokens.js';
import type { KubeObject } from './objects.js';
import { Random } from './random.js';
import { RealObjects } from './real-objects.js';

const TIMEOUT = { timeout: 120_000 };
/** The generated sample has another mix of the recorded applications. */
const SAMPLING_ERROR = 0.05;

function valueOf(object: KubeObject): Buffer {
  const value = Buffer.alloc(object.valueBytes);
  object.fill(value);
  return value;
}

test('generated objects compress no better than recorded ones, and not much worse', TIMEOUT, () => {
  for (const { what, recorded, generated } of likenessOf(readFixture())) {
    expect(generated / recorded, what).toBeGreaterThan(1 - SAMPLING_ERROR);
    expect(generated / recorded, what).toBeLessThan(2);
  }
});

test('every object is a protobuf message with its own name and UID', TIMEOUT, () => {
  const source = new RealObjects({ pods: 500, nodes: 20 }, new Random(1));
  const objects = [...source.population(), ...Array.from({ length: 200 }, () => source.newEvent())];
  const nodes = objects.flatMap(({ resource, key }) =>
    resource === 'nodes' ? key.split('/').slice(-1) : [],
  );
  const uids = objects.map((object) => {
    const value = valueOf(object);
    expect(value.includes(object.key.split('/').at(-1) ?? '?'), object.key).toBe(true);
    if (object.resource === 'pods')
      expect(nodes.filter((node) => value.includes(node))).toHaveLength(1);
    return tokensOfValue(value).find(({ text }) => /^\w{8}-/.test(text))?.text;
  });
  expect(new Set(uids).size).toBe(objects.length);
  expect(new Set(objects.map(({ key }) => key)).size).toBe(objects.length);
  const pods = objects.filter(({ resource }) => resource === 'pods');
  expect(pods).toHaveLength(500);
  expect(new Set(pods.map(({ key }) => applicationOf(key))).size).toBeGreaterThan(40);
});

test('the versions of a lease or a node never repeat', TIMEOUT, () => {
  const source = new RealObjects({ pods: 1, nodes: 5 }, new Random(1));
  for (const object of source.population()) {
    if (object.resource !== 'leases' && object.resource !== 'nodes') continue;
    const versions = Array.from({ length: 20 }, () => {
      object.advance();
      return valueOf(object).toString('latin1');
    });
    expect(new Set(versions).size, object.key).toBe(20);
  }
});
