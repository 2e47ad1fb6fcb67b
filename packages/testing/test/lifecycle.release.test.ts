/**
 * Goal: a cluster is cheap and leaks nothing. Method: open, write and close 1,000 times, and then check memory, handles
 * and that the process exits. Times are printed, and are bounded where the README promises a bound.
 */
import { succeed } from '@kv/harness';
import { describe, expect, test } from 'vitest';

const index = new URL('../dist/index.js', import.meta.url).href;

/** Runs a module in a process of its own, which must end by itself; resolves with what it printed as JSON. */
async function inProcess(source: string): Promise<unknown> {
  const program = `import { createTestCluster } from ${JSON.stringify(index)};\n${source}`;
  const stdout = await succeed(
    process.execPath,
    ['--expose-gc', '--input-type=module', '--eval', program],
    { timeoutMs: 120_000 },
  );
  return JSON.parse(stdout);
}

describe('in a process of its own', () => {
  test(
    '1000 times opened and closed: no memory, no handle, no timer is left',
    { timeout: 120_000 },
    async () => {
      const seen = (await inProcess(`
      const { getHeapSpaceStatistics } = await import('node:v8');
      // Compiled code is left out: V8 adds 3 MiB of it once the functions that run once per cluster become hot.
      const heap = () => {
        for (let n = 0; n < 3; n++) gc();
        return getHeapSpaceStatistics()
          .filter((space) => !/code|trusted/.test(space.space_name))
          .reduce((sum, space) => sum + space.space_used_size, 0);
      };
      const sizes = [];
      for (let n = 0; n < 1000; n++) {
        const cluster = await createTestCluster({ members: n % 50 === 0 ? 3 : 1, seed: n });
        const client = await cluster.client();
        await client.kv.put('key', 'value'.repeat(100));
        if (n % 100 === 0) await cluster.listen();
        await cluster.close();
        if (n % 100 === 99) { await new Promise((r) => setImmediate(r)); sizes.push(heap()); }
      }
      await new Promise((r) => setTimeout(r, 50));
      process.stdout.write(JSON.stringify({ sizes, resources: process.getActiveResourcesInfo() }));
    `)) as { readonly sizes: readonly number[]; readonly resources: readonly string[] };
      const [, early = 0] = seen.sizes;
      const last = seen.sizes.at(-1) ?? Infinity;
      // Each leaked cluster would hold 200 KiB, which would add up to 160 MiB.
      expect(last - early).toBeLessThan(2 * 1024 * 1024);
      expect(seen.resources.filter((name) => !/^(Pipe|TTY)/.test(name))).toEqual([]);
    },
  );

  test('a cluster that nobody closed does not keep the process alive', async () => {
    const seen = await inProcess(`
      const cluster = await createTestCluster({ members: 3 });
      const client = await cluster.client();
      const lease = await client.lease.session(30);
      void (async () => { for await (const batch of client.watch('key')) void batch; })();
      await cluster.listen();
      await client.kv.put('key', 'value', { lease: lease.id });
      process.stdout.write('"done"');
    `);
    expect(seen).toBe('done');
  });

  test('starts in less than 50 ms, and lets ten minutes pass in less', async () => {
    const seen = (await inProcess(`
      const took = async (step) => {
        const began = process.threadCpuUsage();
        const result = await step();
        const { user, system } = process.threadCpuUsage(began);
        return [(user + system) / 1000, result];
      };
      const times = { start1: [], start3: [], tenMinutes: [] };
      for (let n = 0; n < 10; n++) {
        const [start3, three] = await took(() => createTestCluster({ members: 3 }));
        const [start1, one] = await took(() => createTestCluster());
        const client = await one.client();
        const lease = await client.lease.grant(600);
        await client.kv.put('key', 'value', { lease: lease.id });
        const [tenMinutes] = await took(() => one.advance('601s'));
        if ((await client.kv.get('key')).count !== 0) throw new Error('the lease did not end');
        times.start1.push(start1); times.start3.push(start3); times.tenMinutes.push(tenMinutes);
        await one.close();
        await three.close();
      }
      process.stdout.write(JSON.stringify(times));
    `)) as Readonly<Record<'start1' | 'start3' | 'tenMinutes', readonly number[]>>;
    process.stdout.write(`test cluster, ms: ${JSON.stringify(seen)}\n`);
    // This takes the best CPU time of ten, so that other load on the machine does not count.
    // V8's threads are left out, because on a busy machine they are still compiling in the last round.
    expect(Math.min(...seen.start1)).toBeLessThan(50);
    expect(Math.min(...seen.start3)).toBeLessThan(50);
    expect(Math.min(...seen.tenMinutes)).toBeLessThan(50);
  });
});
