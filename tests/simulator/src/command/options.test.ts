/** Goal: each option means what `--help` says, and a mistake is refused with its reason. Method: examples. */
import { findDefect } from '../index.js';
import { expect, test } from 'vitest';
import { simulatorCommand, type Options } from './options.js';

function parse(...words: readonly string[]): Options {
  const command = simulatorCommand()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  return command.parse(words, { from: 'user' }).opts<Options>();
}

test('options are read into values', () => {
  expect(parse()).toEqual({});
  expect(parse('--seed', '7', '--count=3', '--minutes', '0.5', '--all', '--verbose')).toEqual({
    seed: 7,
    count: 3,
    minutes: 0.5,
    all: true,
    verbose: true,
  });
  expect(parse('--defect', 'no-read-barrier').defect).toBe(findDefect('no-read-barrier'));
  expect(parse('--engine', 'rocksdb,leveldb').engine).toEqual(['rocksdb', 'leveldb']);
  const { fault } = parse('--fault', 'churn=500', '--fault=kill=1500');
  expect(fault).toEqual(
    new Map([
      ['churn', 500],
      ['kill', 1500],
    ]),
  );
});

test.each([
  [['--seed', 'x'], /'--seed <number>' argument 'x' is invalid\. It is not a whole number/],
  [['--seed='], /not a whole number/],
  [['--count', '1.5'], /not a whole number from 0/],
  [['--minutes', '-1'], /not a number from 0/],
  [['--defect', 'none'], /There is no such defect; there are .*no-read-barrier/],
  [['--engine', 'rocks'], /There are rocksdb, leveldb/],
  [['--fault', 'churn'], /There are powerCut, .* each as in churn=500/],
  [['--fault', 'rain=500'], /There are powerCut/],
  [['--seeds', '1'], /unknown option '--seeds'/],
  [['--defect', 'gap-ignored'], /the defect gap-ignored needs --lifecycle/],
  [['--lifecycle', '--defect', 'no-read-barrier'], /cannot be used with --lifecycle/],
  [['--lifecycle', '--engine', 'rocksdb'], /cannot be used with option '--engine/],
  [['--search', '--quotas'], /'--search' cannot be used with option '--quotas'/],
  [['--search', '--jobs', '0'], /not a whole number from 1/],
  [['--jobs', '2'], /--jobs needs --search/],
  [['--profile', 'gap-ignored'], /the defect gap-ignored needs --lifecycle/],
  [['--raft', '--fault', 'kill=500'], /'--raft' cannot be used with option '--fault/],
  [['7'], /too many arguments/],
])('%j is refused with its reason', (words, reason) => {
  expect(() => parse(...words)).toThrow(reason);
});
