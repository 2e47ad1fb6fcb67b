/** Tests that the warm-up runs the complete code path of real requests, and has no effect other than optimized code. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { warmUpMember } from './warm-up.js';

it('has every put, read and transaction succeed, without a file', async () => {
  const before = readdirSync('.');
  expect(await warmUpMember({ calls: 2000, durationMsMax: 100_000 })).toBe(2000);
  expect(readdirSync('.')).toEqual(before);
});

it('leaves code that stays optimized when V8 shrinks the heap', () => {
  const program = `
    const { warmUpMember } = await import(${JSON.stringify(new URL('../dist/warm-up.js', import.meta.url))});
    await warmUpMember({ calls: 6000, durationMsMax: 100_000 });
    for (let round = 0; round < 3; round++) {
      await new Promise(setImmediate);
      gc({ type: 'major', flavor: 'last-resort' });
    }`;
  const oneByOne = ['--no-concurrent-recompilation', '--no-maglev-inlining', '--no-turbofan'];
  const flags = ['--expose-gc', '--trace-opt', '--trace-deopt', ...oneByOne];
  const words = [...flags, '--input-type=module', '--eval', program];
  const trace = execFileSync(process.execPath, words, { encoding: 'utf8', maxBuffer: 2 ** 26 });
  const named = (line: RegExp): string[] => [...trace.matchAll(line)].map(([, name = '']) => name);
  const optimized = named(/completed compiling .*<JSFunction (\S+)/g);
  const discarded = named(/<SharedFunctionInfo (\S+)>.*weak objects cleared/g);
  // V8 discards optimized code when the last object of a kind that it uses is collected. These are one function for
  // each kind of object that the warm-up keeps alive to prevent that: connection, call, waiter, reader, transaction and
  // writer.
  const samples = ['#onHeaders', 'takeMessage', 'CallWaiter', 'CallReader', 'BatchTxn', 'Writer'];
  expect(optimized).toEqual(expect.arrayContaining(samples));
  expect(discarded.filter((name) => samples.includes(name))).toEqual([]);
});

it('ends when its time is over', async () => {
  expect(await warmUpMember({ calls: Infinity, durationMsMax: 0 })).toBe(0);
});

it('ends when it is in the way, after it has called each method', async () => {
  const options = { calls: 2000, durationMsMax: 100_000 };
  // Each of the three methods gets a connection, which makes eight calls.
  expect(await warmUpMember({ ...options, isInTheWay: () => true })).toBe(24);
  let asked = 0;
  expect(await warmUpMember({ ...options, isInTheWay: () => ++asked > 3 })).toBe(48);
});
