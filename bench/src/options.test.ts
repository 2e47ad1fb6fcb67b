/** Goal: the command line means what its usage says, and mistakes are all named. Method: examples. */
import { expect, test } from 'vitest';
import { isChosen, parseOptions, unmatchedWords } from './options.js';
import { allShapes, clusterShapes } from './shape.js';

test('without words everything is measured', () => {
  expect(parseOptions([])).toEqual({
    options: {
      only: [],
      shapes: allShapes,
      rounds: 3,
      seconds: 1.5,
      keys: 1_000_000,
      gibibytes: 10,
      members: 1,
      voters: 3,
      scenarios: [],
      withoutEtcd: false,
      clients: [],
      routes: [],
      isTogether: false,
      logFolder: undefined,
      program: undefined,
      pods: 20_000,
      rate: 1100,
      tls: 'off',
      values: 'real',
      nodes: 50,
      commitWindow: undefined,
      flags: [],
      ourFlags: [],
      baseline: undefined,
      markdownFile: undefined,
      jsonFile: undefined,
      firstPort: 21_700,
    },
  });
});

test('three members have shapes of their own, unless they are given', () => {
  expect(parseOptions(['--members', '3'])).toMatchObject({ options: { shapes: clusterShapes } });
  expect(parseOptions(['--members=3', '--shapes=2x3'])).toMatchObject({
    options: { members: 3, shapes: [{ connections: 2, streams: 3 }] },
  });
});

test('the suite clients has faults of its own, and one round unless more are asked for', () => {
  expect(parseOptions(['--only=clients', '--scenarios=lossy'])).toMatchObject({
    options: { rounds: 1, scenarios: ['lossy'] },
  });
  expect(parseOptions(['--only=clients', '--rounds=3'])).toMatchObject({ options: { rounds: 3 } });
  expect(parseOptions(['--only=clients', '--scenarios=frozen', '--routes=nginx'])).toEqual({
    problems: [
      '--scenarios: no scenario has frozen in its name',
      '--routes: no route has nginx in its name',
    ],
  });
});

test('every problem is named at once', () => {
  const result = parseOptions(['--rounds', '0', '--shapes', '1x1,7', '--members', '2']);
  expect(result).toEqual({
    problems: [
      '--members is 2, not 1 or 3',
      '--shapes: 7 is not like 10x100',
      '--rounds is 0, not a whole number from 1 to 1000',
    ],
  });
  expect(parseOptions(['--round', '1'])).toHaveProperty('problems');
});

test('the steady rate is lower for three members, unless it is given', () => {
  expect(parseOptions(['--members=3'])).toMatchObject({ options: { rate: 500 } });
  expect(parseOptions(['--members=3', '--rate=900'])).toMatchObject({ options: { rate: 900 } });
});

test('bad options of the Kubernetes workload are named', () => {
  expect(parseOptions(['--pods=10', '--rate=fast', '--tls=yes', '--baseline=/no/etcd'])).toEqual({
    problems: [
      '--tls is yes, not off, on or both',
      '--baseline: /no/etcd does not exist',
      '--pods is 10, not a whole number from 1000 to 500000',
      '--rate is fast, not a whole number from 1 to 100000',
    ],
  });
});

test('further flags are split at spaces, and a commit window must be a duration', () => {
  expect(
    parseOptions(['--flags=--a=1,2 --b', '--our-flags=--c', '--commit-window=5ms']),
  ).toMatchObject({
    options: { flags: ['--a=1,2', '--b'], ourFlags: ['--c'], commitWindow: '5ms' },
  });
  expect(parseOptions(['--values=fake', '--commit-window=5'])).toEqual({
    problems: [
      '--values is fake, not real, random, mixed or both',
      '--commit-window is 5, not a duration such as 5ms',
    ],
  });
});

test('a word of --only that chose nothing is found', () => {
  const only = ['snapshot', '10x1', 'kuberntes'];
  expect(unmatchedWords({ only }, ['put 10x100'])).toEqual(['kuberntes']);
});

test('--only names suites, or parts of names of workloads', () => {
  expect(isChosen({ only: [] }, 'tool', 'stm')).toBe(true);
  expect(isChosen({ only: ['tool'] }, 'tool', 'stm')).toBe(true);
  expect(isChosen({ only: ['tool'] }, 'shapes', 'put 1x1')).toBe(false);
  expect(isChosen({ only: ['10x10'] }, 'shapes', 'put 10x100')).toBe(true);
  expect(isChosen({ only: ['put'] }, 'store')).toBe(false);
  expect(isChosen({ only: ['store'] }, 'store')).toBe(true);
});
