/** Goal: the tool assumes the daemon's own defaults and flags. Method: compare them with the daemon's help. */
import { DEFAULT_QUOTA_BYTES } from '@kv/member';
import { expect, it } from 'vitest';
import { askDaemon } from '../folder/settings-check.js';
import { configOf, LABEL_VARIABLE, variableFor, type MemberConfig } from './settings.js';

it("knows only flags that the daemon has, with the daemon's defaults", async () => {
  const help = await askDaemon(['--help'], process.env);
  const unset = configOf(new Map());
  expect(unset.quotaBytes).toBe(DEFAULT_QUOTA_BYTES);
  for (const key of Object.keys(unset) as (keyof MemberConfig)[]) {
    // As in etcd, the help names --config-file only in its introduction.
    if (variableFor(key) === LABEL_VARIABLE || key === 'configFile') continue;
    const flag = variableFor(key).slice('ETCD_'.length).toLowerCase().replaceAll('_', '-');
    const [line] = new RegExp(`^ {2}--${flag}( .*)?$`, 'm').exec(help) ?? [];
    expect(line, flag).toBeDefined();
    if (key === 'backupIntervalMs') expect(line).toMatch(new RegExp(`\\b${unset[key] / 60_000}m`));
    if (typeof unset[key] === 'number' && key !== 'quotaBytes' && key !== 'backupIntervalMs')
      expect(line).toMatch(new RegExp(`\\b${unset[key]}\\b`));
  }
});
