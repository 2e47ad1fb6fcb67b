import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { openEngineBackend } from '@kv/engine';
import { quietHour } from '@kv/engine/testing';
import * as engine from './index.js';

it(
  'needs few files and descriptors for a write a second for an hour',
  { ...needs(need.linux()), timeout: 900_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-quiet-hour-'));
    onTestFinished(() => {
      rmSync(folder, { recursive: true, force: true });
    });
    const most = await quietHour(folder, () =>
      openEngineBackend(join(folder, 'db'), 'leveldb', engine),
    );
    expect(most.files).toBeLessThan(20);
    expect(most.descriptors).toBeLessThan(20);
  },
);
