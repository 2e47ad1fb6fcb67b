/** Has the daemon check a member's settings before the running member is stopped for them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { flagsAgainstDebugger } from '@kv/base/signals';
import { failure } from '../../utility.js';
import { checkVariables } from '../folder/known-flags.js';
import { localSettings } from './installed.js';
import type { Plan } from './plan.js';
import { findDaemon } from './programs.js';
import { environmentOf } from './supervisor/member-process.js';

const CHECK_MS_MAX = 300_000;

export async function checkSettings({
  copy,
  machine: { places },
  installed,
  needsRestart,
  isUnchanged,
}: Plan): Promise<void> {
  if (isUnchanged) return;
  const path = join(copy.folder, 'etcd.env');
  await checkVariables(
    [...copy.settings.keys()].filter((name) => !installed?.settings.has(name)),
    path,
  );
  // On a new machine, the start itself reports a bad value, and does no harm.
  if (installed === undefined || !needsRestart) return;
  const { status, stderr, error } = spawnSync(
    process.execPath,
    [...flagsAgainstDebugger(), findDaemon()],
    {
      env: {
        ...environmentOf(localSettings(copy.settings, places), places),
        KV_CHECK_SETTINGS: 'only',
      },
      encoding: 'utf8',
      timeout: CHECK_MS_MAX,
      windowsHide: true,
    },
  );
  if (status === 0) return;
  throw failure(
    `the member would not start with ${path}, so nothing was changed: ${error?.message ?? stderr.trim()}`,
  );
}
