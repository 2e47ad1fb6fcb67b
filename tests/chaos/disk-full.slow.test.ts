/**
 * The disk of one of three members fills up. Goal: that member exits instead of acknowledging writes that it cannot
 * store, the others keep serving, and it recovers completely once there is space. Method: a small tmpfs; the test is
 * skipped if none can be mounted.
 */
import { join } from 'node:path';
import { Client } from '@kv/client';
import { Cluster, mountSmallDisk, need, needs } from '@kv/harness';
import { assert, expect, test } from 'vitest';
import { settle } from './faults.js';

const MIB = 1024 * 1024;
/** The initial disk size covers a member's start-up and a few hundred values. */
const SPACE_AT_FIRST_MIB = 256;
const SPACE_LATER_MIB = 512;
const VALUE_BYTES = 512 * 1024;
/** The free space that is left to the member before the writes begin. */
const LEFT_BYTES = 12 * MIB;
const PUTS_MAX = 400;

test(
  'a full disk ends its member alone, and space brings it back',
  { ...needs(need.smallDisk()), timeout: 180_000 },
  async () => {
    using disk = mountSmallDisk(SPACE_AT_FIRST_MIB);
    assert(disk !== undefined);
    await using cluster = await Cluster.start({
      members: [{}, {}, { dataDir: join(disk.path, 'data') }],
      args: ['--storage-engine=sqlite'],
    });
    const [first, second, victim] = cluster.three;
    await using client = await Client.open({ endpoints: [first.endpoint, second.endpoint] });
    disk.leave(LEFT_BYTES);

    const value = Buffer.alloc(VALUE_BYTES, 'x');
    let acknowledged = 0;
    while (victim.isRunning && acknowledged < PUTS_MAX) {
      // A put that is in flight when the leader changes may fail with an unknown outcome.
      await client.kv.put(`k/${acknowledged % 50}`, value).then(
        () => (acknowledged += 1),
        () => undefined,
      );
    }
    expect(victim.isRunning).toBe(false);
    const { code } = await victim.process.exit;
    expect(code).not.toBe(0);
    expect(victim.process.stderr).toMatch(/ENOSPC|no space left|full/i);

    // The other two members keep serving.
    await client.kv.put('after', 'the end of one');
    disk.resize(SPACE_LATER_MIB);
    disk.empty();
    await settle(cluster);
    await using late = await Client.open({ endpoints: [victim.endpoint] });
    expect((await late.kv.find('after'))?.text()).toBe('the end of one');
  },
);
