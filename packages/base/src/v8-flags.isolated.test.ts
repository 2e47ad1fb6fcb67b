// Goal: V8 is given only flags that it has, and none where they are untested or unwanted. Method: ask the real V8 for its flags, and record
// those that are set.
import { execFileSync } from 'node:child_process';
import v8 from 'node:v8';
import { afterEach, expect, it, vi } from 'vitest';
import { setV8Flag, V8_FLAGS } from './v8-flags.js';

const setFlagsFromString = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue();
afterEach(() => {
  vi.unstubAllEnvs();
});

function flagsOn(node: string): string[] {
  using _versions = vi
    .spyOn(process, 'versions', 'get')
    .mockReturnValue({ ...process.versions, node });
  setFlagsFromString.mockClear();
  setV8Flag('heap-growing-percent', 25);
  setV8Flag('battery-saver-mode', false);
  return setFlagsFromString.mock.calls.flat();
}

it('the V8 of this Node has every flag', () => {
  const help = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  expect(V8_FLAGS.filter((name) => !help.includes(`  --${name} (`))).toEqual([]);
});

it('the tested version gets the flags', () => {
  expect(flagsOn('26.10.0')).toEqual(['--heap-growing-percent=25', '--no-battery-saver-mode']);
});

it.each(['25.0.0', '27.0.0'])('Node %s is not tested, and gets no flag', (node) => {
  expect(flagsOn(node)).toEqual([]);
});

it('KV_V8_TUNING=off sets no flag', () => {
  vi.stubEnv('KV_V8_TUNING', 'off');
  expect(flagsOn('26.10.0')).toEqual([]);
});
