/**
 * Goal: no interleaving of the two state machines founds a cluster twice, admits a stranger or gives up data without a grant. Method: the
 * exhaustive check with small bounds, and with planted defects, which it must find.
 * Promises: founded, placed, repaired
 */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const SETTINGS = { timeout: 600_000 };

function explore(...args: readonly string[]): Promise<string> {
  const main = fileURLToPath(new URL('cli/main.ts', import.meta.url));
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], { maxBuffer: 2 ** 24 }, (_, stdout, stderr) => {
      resolve(stdout + stderr);
    });
  });
}

it.each(['list', 'join', 'not-strict'])(
  'finds nothing in a running cluster: %s',
  SETTINGS,
  async (name) => {
    const output = await explore(`--scenario=${name}`, '--faults=2', '--at=0', '--verbose');
    expect(output).toContain('no violation');
    for (const move of ['does setLogAside', 'does installStore', 'takes its new id', 'exits']) {
      expect(output).toContain(`move: 0 ${move}`);
    }
    expect(output).toContain('move: commit: autopilot promoted the repaired member');
  },
);

it('lets a removed member return only when it is deployed anew', SETTINGS, async () => {
  const output = await explore('--scenario=shrinking', '--faults=2', '--at=0', '--verbose');
  expect(output).toContain('no violation');
  expect(output).toContain('move: 0 adds itself');
  expect(output).not.toContain('move: 0 restores');
});

it('stops the second founding of a lone founder, and never its first', SETTINGS, async () => {
  const output = await explore('--scenario=lone-founder', '--faults=3', '--verbose');
  expect(output).toContain('no violation');
  expect(output).toContain('move: 0 admits 1');
  expect(output).toContain('move: 0 refuses 1, and exits');
});

it.each(['defaults', 'founding', 'late-founder', 'growing', 'restoring'])(
  'finds nothing after one fault: %s',
  SETTINGS,
  async (name) => {
    expect(await explore(`--scenario=${name}`, '--faults=1')).toContain('no violation');
  },
);

it.each([
  ['removed-founder-founds', 'join', 2, 'a process founds a cluster that it was shown to exist'],
  ['any-process-takes-a-place', 'list', 1, 'a repair begins for a process of another cluster'],
  ['any-instance-returns', 'shrinking', 1, 'data are set aside without a grant'],
  ['unnamed-state', 'restoring', 1, 'a founder begins without the state that it has announced'],
  ['no-guard', 'lone-founder', 1, 'a second founding admits a member of the first'],
  ['guard-ignores-growth', 'lone-founder', 0, 'the guard stops a first founding'],
  ['single-survey', 'slow-founding', 1, 'a strict founding gives a used id a new log'],
])('finds the defect %s', SETTINGS, async (defect, name, faults, violation) => {
  const bounds = [`--scenario=${name}`, `--faults=${faults}`, '--at=0'];
  expect(await explore(`--defect=${defect}`, ...bounds)).toContain(`violation: ${violation}`);
});

it.each([
  ['silence-founds', 'defaults', 2],
  ['one-peer-suffices', 'late-founder', 3],
])(
  'finds the defect %s, which needs faults at several addresses',
  SETTINGS,
  async (defect, name, faults) => {
    const bounds = [`--scenario=${name}`, `--faults=${faults}`];
    expect(await explore(`--defect=${defect}`, ...bounds)).toContain(
      'violation: a strict founding gives a used id a new log',
    );
  },
);
