/**
 * A snapshot request first copies the store onto the member's own disk. Goal: if the copy would use up space that the
 * member needs, the request is refused and the member keeps serving. Method: a small tmpfs; the test is skipped if none
 * can be mounted.
 */
import { join } from 'node:path';
import { Client } from '@kv/client';
import { Member, mountSmallDisk, need, needs } from '@kv/harness';
import { assert, expect, test } from 'vitest';

const MIB = 1024 * 1024;
const DISK_MIB = 768;
const VALUE_BYTES = MIB;
const STORE_VALUES = 64;
/** The free space suffices for either the copy or the later writes, but not for both. */
const LEFT_BYTES = 72 * MIB;
const LATER_VALUES = 12;

test(
  'a backup without space on the disk is refused, and the member serves on',
  { ...needs(need.smallDisk()), timeout: 180_000 },
  async () => {
    using disk = mountSmallDisk(DISK_MIB);
    assert(disk !== undefined);
    await using member = await Member.start({
      dataDir: join(disk.path, 'data'),
      args: ['--storage-engine=sqlite'],
    });
    await using client = await Client.open({ endpoints: [member.endpoint] });
    const value = Buffer.alloc(VALUE_BYTES, 'x');
    for (let n = 0; n < STORE_VALUES; n += 1) await client.kv.put(`k/${n}`, value);

    disk.leave(LEFT_BYTES);
    // A refused snapshot sends nothing. An accepted one would stay on the disk until the client has read it.
    const backup = client.maintenance.snapshot();
    await expect(backup.next()).rejects.toThrow(
      /no space left on device for a copy of the store: it takes (6[2-9]|7[0-3])\.\d MB/,
    );
    for (let n = 0; n < LATER_VALUES; n += 1) await client.kv.put(`later/${n}`, value);
    expect(member.isRunning).toBe(true);

    disk.empty();
    let bytes = 0;
    for await (const part of client.maintenance.snapshot()) bytes += part.length;
    expect(bytes).toBeGreaterThan(STORE_VALUES * VALUE_BYTES);
  },
);
