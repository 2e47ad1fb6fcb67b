/** Goal: on the production recipe, `doctor` misses nothing and `undo` takes a time. Method: three real members with its exact settings. */
import { newKeyPair } from '@kv/age';
import { argumentOf, FIXED_SETTINGS, recipeSettings } from '@kv/base/recipe';
import { eventually } from '@kv/harness';
import { PATIENT_FLAGS, startProductionCluster } from '@kv/harness/kubernetes';
import { expect, it } from 'vitest';
import { examine } from './report.js';

it(
  'has only an unverified backup, undoes by time, and names a member that differs',
  { timeout: 300_000 },
  async () => {
    const { recipient } = await newKeyPair();
    await using cluster = await startProductionCluster({
      memberFlags: PATIENT_FLAGS,
      recipe: ({ tls, backupDir: target }) =>
        Promise.resolve(
          recipeSettings({ ...tls, caFile: tls.authorityFile, backup: { target, recipient } }).map(
            argumentOf,
          ),
        ),
    });
    const kvctl = `kvctl ${cluster.ctlArgs.filter((flag) => !flag.includes('-timeout=')).join(' ')}`;
    const [first, , last] = cluster.three;
    const revision = await first.client.put('/app/size', 'large');
    await eventually(async () => {
      const { ids, checks } = await examine(kvctl);
      expect(ids).toEqual(['backup-unverified']);
      expect(checks.filter(({ status }) => status === 'incomplete')).toEqual([]);
    });

    const sinceMs = await eventually(async () => {
      const nowMs = Date.now();
      expect(
        await cluster.kvctl('get', '/app/size', `--at=${new Date(nowMs).toISOString()}`),
      ).toContain('large');
      return nowMs;
    });
    // After an hour without writes, the retention has compacted up to the very revision that the undo needs.
    await cluster.kvctl('compaction', '--physical', String(revision));
    await cluster.kvctl('del', '--prefix', '/app/');
    await cluster.kvctl(
      'undo',
      '--prefix',
      '/app/',
      `--to=${new Date(sinceMs).toISOString()}`,
      '--yes',
    );
    expect(await first.client.get('/app/size')).toBe('large');

    // Autopilot has a finding of its own, and the flag for root needs a strict founding.
    const dropped = FIXED_SETTINGS.filter(({ flag }) => flag !== 'autopilot').map(argumentOf);
    await last.stop();
    last.args = last.args.filter(
      (flag) => !dropped.includes(flag) && !flag.startsWith('--initial-root'),
    );
    await last.start('--strict-founding=false');
    await eventually(async () => {
      const { code, findings } = await examine(kvctl, '--ignore=backup-unverified');
      expect(findings.flatMap(({ evidence }) => evidence)).toEqual(
        dropped.map(
          (flag) => `${flag} is missing on member m3 (${last.process.memberId.toString(16)})`,
        ),
      );
      expect(code).toBe(0);
    });
  },
);
