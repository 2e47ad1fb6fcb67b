/** The short form of the drill for `kvctl undo --namespace`, on a real control plane. `main.ts` runs it with 500 pods. */
import { hasKubernetes } from '@kv/bench/control-plane';
import { freePorts } from '@kv/rpc/testing';
import { expect, it } from 'vitest';
import { runDrill } from './drill.js';

it.skipIf(!hasKubernetes())(
  'brings back a deleted namespace from the history, and from a backup with encrypted Secrets',
  async () => {
    const lines: string[] = [];
    await runDrill({
      ports: freePorts,
      pods: 5,
      holdMs: 2000,
      rounds: [
        { source: 'history', isEncrypted: false },
        { source: 'backup', isEncrypted: true },
      ],
      log: (line) => lines.push(line),
    });
    const [plain, encrypted] = lines.filter((line) => line.startsWith('$ kvctl undo'));
    expect(plain).toContain('+ Deployment app-0\n');
    expect(plain).toContain('Stop the operator of Widget.example.test first');
    expect(plain).not.toContain('/registry');
    expect(encrypted).toContain('These objects are encrypted');
  },
  30 * 60_000,
);
