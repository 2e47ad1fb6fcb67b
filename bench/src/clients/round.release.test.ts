/** Goal: the suite `clients` installs and drives every client on both programs, and its faults reach them. Method: its two shortest faults. */
import { join } from 'node:path';
import { BIN, etcdPath, need, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { parseOptions } from '../options.js';
import { compareClients, installClients, needClients } from '../suites/clients.js';
import { CLIENTS } from './programs.js';
import { ROUTES } from './protocol.js';

const parsed = parseOptions(['--only=clients']);
if ('problems' in parsed) throw new Error(parsed.problems.join('\n'));
const { options } = parsed;
const setting = {
  options,
  daemonOf: (side: string) => ({
    executable: side === 'etcd' ? etcdPath() : join(BIN, 'etcd'),
    flags: [],
  }),
  say: () => undefined,
};
const needTools = need.programs('go', 'mvn', 'javac', 'python3', 'npm', 'psql');

test(
  'every client is served without a fault, and a cut between all members stops writes',
  { ...needs(need.etcd(), needClients(options), needTools), timeout: 1_200_000 },
  async () => {
    await installClients(options);
    const quiet = await compareClients('no-fault', setting);
    for (const [round] of [quiet.ours, quiet.etcd]) {
      expect(round?.cells).toHaveLength(1 + Object.keys(CLIENTS).length * ROUTES.length);
      for (const cell of round?.cells ?? [])
        expect(cell).toMatchObject({ failed: 0, leasesLost: 0, watchesEnded: 0 });
    }
    const cut = await compareClients('all-cut-3s', {
      ...setting,
      options: { ...options, clients: ['go'], isTogether: true },
    });
    for (const [round] of [cut.ours, cut.etcd]) {
      const go = round?.cells.find(({ client }) => client === 'go');
      expect(go?.servedAfterMs).toBeGreaterThan(0);
      expect(go?.servedAfterMs).toBeLessThan(Infinity);
    }
  },
);
