/**
 * Goal: the offline commands work under Windows' rules for open files. Method: the harness imposes
 * those rules on this process. The run's seed chooses the steps at which each operation fails or is killed.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { need, needs, temporaryDirectory } from '@kv/harness';
import { runSeed } from '@kv/harness/campaign';
import { SqliteBackend } from '@kv/mvcc';
import { SimulatedKill, withStepHook, type Step } from '@kv/mvcc/offline';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import {
  adopt,
  backup,
  kvutl,
  makeEtcdMember,
  mustRun,
  namesBelow,
} from './testing/directories.js';
import {
  expectRecovery,
  prepare,
  removeScenarios,
  reset,
  root,
  runScenario,
  scenarios,
} from './testing/scenarios.js';

const isImitated = await vi.hoisted(async () => {
  if ((await import('@kv/harness')).need.linux() !== undefined) return false;
  process.env['KV_TEST_SYSTEM'] = 'win32';
  await import('@kv/harness/imitation');
  return true;
});

afterAll(removeScenarios);
afterEach(() => vi.unstubAllEnvs());

describe(
  "under Windows' rules",
  needs(need.that(isImitated, 'only Linux can imitate Windows')),
  () => {
    it('an open file stays in its place, and only a writable one can be synced', async () => {
      using folder = temporaryDirectory();
      const [store, plain] = [join(folder.path, 'db'), join(folder.path, 'plain')];
      const backend = await SqliteBackend.open(store);
      await expect(fs.promises.rm(store)).rejects.toThrow('EBUSY');
      await backend.close();
      fs.writeFileSync(plain, '');
      await using file = await fs.promises.open(plain, 'r');
      await expect(file.sync()).rejects.toThrow('EPERM');
      await expect(fs.promises.rename(store, plain)).rejects.toThrow('EPERM');
      await expect(fs.promises.rename(folder.path, `${folder.path}.moved`)).rejects.toThrow(
        'EPERM',
      );
    });

    it.each(['verify', 'dump'])('snapshot %s leaves no intermediate files', async (command) => {
      using folder = temporaryDirectory();
      vi.stubEnv('TMPDIR', folder.path);
      expect((await mustRun('snapshot', command, backup)).stdout).not.toBe('');
      expect(namesBelow(folder.path)).toEqual([]);
    });

    it("etcd's database is changed only if no etcd has used it meanwhile", async () => {
      using folder = temporaryDirectory();
      const data = join(folder.path, 'data');
      const database = join(data, 'member/snap/db');
      await makeEtcdMember(data);
      {
        await using _etcd = await fs.promises.open(database, 'r+');
        expect((await adopt(data)).stderr).toContain('stop the etcd');
      }
      const touch = ({ call }: Step): void => {
        if (call === 'verify') fs.utimesSync(database, 1, 1);
      };
      const { stderr } = await withStepHook(touch, () => kvutl('defrag', '--data-dir', data));
      expect(stderr).toContain('has changed while it was read');
      await mustRun('defrag', '--data-dir', data);
    });

    it.each(scenarios)('$name finishes, also after an error or a kill', async (scenario) => {
      await prepare(scenario);
      let steps = 0;
      const whole = await withStepHook(
        () => steps++,
        () => runScenario(scenario),
      );
      expect(whole.code, whole.stderr).toBe(0);
      expect(namesBelow(root).filter((name) => /staging|converting/.test(name))).toEqual([]);
      await scenario.expectResult();

      for (const isError of [true, false]) {
        reset();
        // The kill comes in the last third, which has the renames and the clean-up.
        let left = isError ? runSeed % steps : steps - (runSeed % Math.ceil(steps / 3));
        const hook = (step: Step): void => {
          if (left-- !== 0) return;
          if (isError) throw Object.assign(new Error('EIO'), { code: 'EIO', syscall: step.call });
          throw new SimulatedKill();
        };
        const first = await withStepHook(hook, () => runScenario(scenario));
        await expectRecovery(scenario, first, isError);
      }
    });
  },
);
