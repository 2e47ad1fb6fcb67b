/**
 * Goal: a member whose heap is nearly full rejects new data, as it does with a full disk, instead of crashing. Method:
 * grant leases on a real process with a small heap until it rejects one, and then free memory.
 */
import { setTimeout } from 'node:timers/promises';
import { Client, KvError } from '@kv/client';
import { DaemonProcess, memberArgs, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';

/** The number of concurrent requests. */
const CALLERS = 50;

/** The pause between two attempts to resume writing. */
const RETRY_MS = 500;

/** Runs `call` in concurrent loops. Each loop ends when `call` returns false. */
async function byMany(call: () => Promise<boolean>): Promise<void> {
  const caller = async (): Promise<void> => {
    while (await call());
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
}

it('a member whose heap is nearly full refuses data and says why; what makes room still works', async () => {
  const directory = temporaryDirectory();
  const daemon = new DaemonProcess({
    warmsUp: true,
    args: memberArgs(directory.path, '--unsafe-no-fsync'),
    // An idle member uses about 26 MiB, and must be well below the 80 % at which it refuses data.
    env: { NODE_OPTIONS: '--max-old-space-size=40' },
  });
  const client = await Client.open({ endpoints: [await daemon.ready()], timeoutMs: 60_000 });
  try {
    await client.kv.put('k', 'v');
    const granted: bigint[] = [];
    let refusal: KvError | undefined;
    await byMany(async () => {
      try {
        granted.push((await client.lease.grant(3600)).id);
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        refusal ??= error;
      }
      return refusal === undefined;
    });
    expect(refusal?.code).toBe('noSpace');
    const line = await daemon.line('memory is nearly full; raising alarm');
    expect(line).toMatchObject({ memory: 'heap', 'limit-bytes': 40 * 1024 * 1024 });
    await expect(client.kv.put('k', 'w')).rejects.toMatchObject({ code: 'noSpace' });

    const { revision } = await client.kv.delete('k');
    await client.kv.compact(revision);
    await byMany(async () => {
      const id = granted.pop();
      if (id !== undefined) await client.lease.revoke(id);
      return id !== undefined;
    });
    expect(await client.kv.find('k')).toBeUndefined();
    // The member is otherwise idle, so V8 would not collect garbage by itself for a long time.
    for (let isFull = true; isFull;) {
      await setTimeout(RETRY_MS);
      const alarms = await client.maintenance.alarms();
      for (const alarm of alarms) await client.maintenance.disarm(alarm);
      isFull = await client.kv.put('k', 'x').then(
        () => false,
        () => true,
      );
    }
  } finally {
    await client.close();
    await daemon.end();
    directory.remove();
  }
}, 120_000);
