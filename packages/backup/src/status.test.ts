/** Goal: a failure to write the backup stays recognizable beside other failures. */
import { noMetrics } from '@kv/base';
import { expect, it } from 'vitest';
import { recordingLogger } from '../test/scenes.js';
import { BackupReports } from './status.js';

it('logs the target, and puts a failure to write first', () => {
  const lines: string[] = [];
  const reports = new BackupReports(recordingLogger(lines), noMetrics, '/backup');
  reports.failed('trial', new Error('damaged'));
  reports.failed('backup', new Error('ENOSPC'));
  expect(reports.error).toBe('ENOSPC; the last restore verification failed: damaged');
  expect(lines.at(-1)).toContain('"target":"/backup"');
});
