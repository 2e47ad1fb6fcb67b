/** The short form of the drill for `kvctl undo --namespace`, on a real control plane. `main.ts` runs it with 500 pods. */
import { needs } from '@kv/harness';
import { needControlPlane } from '@kv/harness/kubernetes';
import { expect, it } from 'vitest';
import { runDrill } from './drill.js';

it(
  'brings back a deleted namespace from the history, and from a backup with encrypted Secrets',
  { ...needs(needControlPlane()), timeout: 30 * 60_000 },
  async () => {
    const lines: string[] = [];
    await runDrill({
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
);
