// Goal: V8 optimizes code early, but not while the clients that waited for the start are served. Method: record which
// V8 flags are set, and when.
import { execFileSync } from 'node:child_process';
import v8 from 'node:v8';
import { afterEach, expect, it, vi } from 'vitest';
import { optimizeEarly, prepareCompiler } from './compiler.js';

const setFlagsFromString = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue();
afterEach(() => {
  vi.useRealTimers();
});

it('leaves Buffer and performance what they are, without a getter', () => {
  const before = { Buffer, performance };
  prepareCompiler();
  for (const [name, value] of Object.entries(before)) {
    expect(Object.getOwnPropertyDescriptor(globalThis, name)?.value).toBe(value);
  }
});

it('has V8 expect freed buffers from the start, so that the first one discards no code', () => {
  const program = `
    const { prepareCompiler } = await import(${JSON.stringify(new URL('../dist/compiler.js', import.meta.url))});
    prepareCompiler();`;
  const words = ['--trace-protector-invalidation', '--input-type=module', '--eval', program];
  expect(execFileSync(process.execPath, words, { encoding: 'utf8' })).toContain('Detaching');
});

it('begins after the first second', () => {
  vi.useFakeTimers();
  optimizeEarly();
  vi.advanceTimersByTime(1000);
  expect(setFlagsFromString).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1000);
  expect(setFlagsFromString).toHaveBeenCalledWith('--invocation-count-for-turbofan=1000');
});
