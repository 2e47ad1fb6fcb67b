/**
 * Goal: a follower catches up through one watch and in bounded memory, whatever the backlog and the link. Method: etcd takes writes while
 * the follower is down, and then sends them in one response. `KV_EFFORT=10` runs the sizes that the reference reports.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { etcdPath, freePort, Member, need, needs, REFERENCE_VERSION } from '@kv/harness';
import { effort } from '@kv/harness/campaign';
import { kvService, PutRequest, RangeRequest } from '@kv/proto';
import { followService } from '@kv/proto/follow';
import { expect, it, onTestFinished } from 'vitest';
import { LineProxy } from '../outages/line-proxy.js';
import { Connection } from './connection.js';

const RELEASE = process.env['KV_FOLLOW_FROM']?.split(',')[0] ?? REFERENCE_VERSION;
const CASES = [
  // At this rate, the responses to other requests queue behind the watch for longer than their timeout.
  { megabytes: 1.2, writes: 1, megabits: 1 },
  ...(effort >= 10
    ? [
        { megabytes: 100, writes: 1000, megabits: 8 },
        { megabytes: 300, writes: 1000, megabits: Infinity },
      ]
    : [{ megabytes: 100, writes: 250, megabits: Infinity }]),
];

/** Returns the resident memory of a process, or its peak. */
function mebibytesOf(pid: number, field: 'VmRSS' | 'VmHWM'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return parseInt(status.split(`${field}:`)[1] ?? '', 10) / 1024;
}

it.each(CASES)(
  'catches up $megabytes MB at $megabits Mbit/s',
  { ...needs(need.etcd(RELEASE), need.linux()), timeout: 600_000 },
  async ({ megabytes, writes, megabits }) => {
    await using origin = await Member.start({
      name: 'source',
      program: etcdPath('etcd', RELEASE),
      args: ['--unsafe-no-fsync'],
    });
    await using machine = await Member.create({ name: 'follower', clusterArgs: [] });
    const port = await freePort();
    const link = new LineProxy(port, Number(new URL(origin.clientUrl).port), megabits * 125_000);
    await link.start();
    onTestFinished(() => link.stop());
    using source = new Connection(origin.clientUrl);
    using follower = new Connection(machine.clientUrl);
    const flags = [`--follow=http://127.0.0.1:${port}`, '--storage-engine=sqlite'];
    let daemon = machine.launch(...flags);
    await daemon.line('following the source');
    await daemon.end();
    // The first process has converted a snapshot, so a second one gives the memory without a backlog.
    daemon = machine.launch(...flags);
    await daemon.line('following the source');
    const idleMib = mebibytesOf(daemon.pid, 'VmRSS');
    await daemon.end();

    for (let n = 0; n < writes; n++) {
      const value = randomBytes((megabytes * 1e6) / writes);
      await source.call(kvService.put, PutRequest.create({ key: Buffer.from(`k${n}`), value }));
    }
    const startedMs = performance.now();
    daemon = machine.launch(...flags);
    const last = { key: Buffer.from('x'), revision: BigInt(1 + writes), serializable: true };
    await follower.eventually(kvService.range, RangeRequest.create(last));
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    const addedMib = Math.ceil(mebibytesOf(daemon.pid, 'VmHWM') - idleMib);
    console.log(`${megabytes} MB at ${megabits} Mbit/s: ${seconds} s, ${addedMib} MiB more memory`);

    expect(daemon.lines.filter(({ msg }) => msg === 'the follower is not following')).toEqual([]);
    expect(addedMib).toBeLessThanOrEqual(100);
    expect((await follower.eventually(followService.compare, {})).difference).toBeUndefined();
  },
);
