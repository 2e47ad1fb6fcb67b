/** Goal: a listing of the backup may take any time while pages arrive, and ends if none does. Method: a slow target, and fake timers. */
import { openPlace, type BackupTarget } from '@kv/backup';
import { expect, it, onTestFinished, vi } from 'vitest';
import { inspectBackup, SILENCE_MS_MAX } from './examiner.js';

vi.mock('@kv/backup', { spy: true });

it.each([
  [SILENCE_MS_MAX - 1, 'listed'],
  [SILENCE_MS_MAX + 1, 'Error: the listing has made no progress for 120 s'],
])('lists five pages that take %i ms each', async (pageMs, outcome) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const list: BackupTarget['list'] = async (_, onProgress) => {
    for (let page = 0; page < 5; page++) {
      await new Promise((resolve) => setTimeout(resolve, pageMs));
      onProgress?.();
    }
    return [];
  };
  vi.mocked(openPlace).mockResolvedValue({ list, close: () => undefined } as BackupTarget);
  const result = inspectBackup({ target: 's3://bucket', settings: {} }).then(
    () => 'listed',
    String,
  );
  await vi.advanceTimersByTimeAsync(5 * pageMs);
  expect(await result).toBe(outcome);
});
