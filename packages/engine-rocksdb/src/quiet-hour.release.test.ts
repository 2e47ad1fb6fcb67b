import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { openStore } from '@kv/engine';
import { quietHour } from '@kv/engine/testing';
import * as engine from './index.js';

it.each([
  ['sqlite', 20],
  ['rocksdb', 200],
] as const)(
  '%s needs fewer than %i files and descriptors for a write a second for an hour',
  { ...needs(need.linux()), timeout: 900_000 },
  async (name, bound) => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-quiet-hour-'));
    onTestFinished(() => {
      rmSync(folder, { recursive: true, force: true });
    });
    const options = { engine: name, load: () => Promise.resolve(engine) };
    const most = await quietHour(folder, () => openStore(join(folder, 'db'), options));
    expect(most.files).toBeLessThan(bound);
    expect(most.descriptors).toBeLessThan(bound);
  },
);
