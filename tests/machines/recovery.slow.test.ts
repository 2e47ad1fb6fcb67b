/** Goal: one command brings a cluster back with every write that is left. Method: drills with real members, and a ledger of writes. */
import { need, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { Drill } from './drill.js';

test(
  'moves all members with their data, and then loses two machines while the backup is ahead of the survivor',
  { ...needs(need.posix()), timeout: 300_000 },
  async () => {
    using drill = await Drill.start();
    await drill.cluster('stop prod m1 m2 m3');
    const ports = [3, 13, 23].map((offset) => drill.port + offset);
    const moved = await drill.recover(
      ports.map((port, n) => `m${n + 1}=127.0.0.1:${port}`).join(' '),
    );
    expect(moved).toContain('no write is lost');
    const list = await drill.kvctl('member list');
    for (const port of ports) expect(list).toContain(`https://127.0.0.1:${port + 1},`);

    await drill.cluster('stop prod m3');
    await drill.awaitBackup(await drill.write());
    await drill.cluster('stop prod m1 m2');
    await expect(drill.cluster('start prod m3 --force-new-cluster')).rejects.toThrow(
      /backup's history \w+ has newer data than m3: revision 4, against 3/,
    );
    const output = await drill.recover('--without m1 --without m2 --yes');
    expect(output).toMatch(/^m3 +disk +\w+ +3 .* older$/m);
    expect(output).toMatch(/ backup +\w+ +4 .* newest$/m);
    expect(output).toContain(`none of the others: https://127.0.0.1:${drill.port + 23}\n`);
    await expect(drill.boot('m1')).rejects.toThrow('a recovery has superseded the cluster');
    await drill.cluster('stop prod');
  },
);
