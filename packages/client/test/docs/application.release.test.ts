/** Goal: the example application does what its README says. Method: three instances on a real server, whose leaders are killed and stopped. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Client } from '../../src/index.js';
import { serverForTest } from '../with-server.js';
import { packageDir } from './examples.js';

describe('the example application, on ours', () => {
  test('follows its settings, and goes on when its leader crashes or stops', async () => {
    const server = await serverForTest();
    await using client = await Client.open({ endpoints: [server.endpoint] });
    const lines: string[] = [];
    const printed = (text: string): Promise<void> =>
      expect.poll(() => lines.join('\n')).toContain(text);
    const start = async (name: string): Promise<ChildProcess> => {
      const program = join(packageDir, 'examples/reports/reports.mjs');
      const child = spawn(process.execPath, [program, name, server.endpoint]);
      onTestFinished(() => void child.kill('SIGKILL'));
      for (const stream of [child.stdout, child.stderr])
        createInterface(stream).on('line', (line) => lines.push(line));
      await printed(`${name} has started`);
      return child;
    };
    const leaders = (): readonly string[] => lines.filter((line) => line.endsWith('the leader'));

    await client.kv.put('reports/config/interval-ms', '200');
    const anna = await start('anna');
    await printed('anna wrote "Sales at');
    const ben = await start('ben');
    await client.kv.put('reports/config/title', 'not JSON');
    await printed('the setting title is invalid');
    await client.kv.put('reports/config/title', '"Stock"');
    await printed('wrote "Stock at');
    expect(leaders()).toEqual(['anna is the leader']);

    anna.kill('SIGKILL');
    await printed('ben is the leader');
    await client.kv.put('reports/config/title', '"Returns"');
    await printed('ben wrote "Returns at');
    expect((await client.kv.find('reports/latest'))?.text()).toMatch(/^(Returns|Stock) at 2/);

    await start('cleo');
    const closed = once(ben, 'close');
    ben.kill('SIGTERM');
    expect(await closed).toEqual([0, null]);
    await printed('ben has stopped');
    await printed('cleo is the leader');
    await client.kv.put('reports/config/title', '"Refunds"');
    await printed('cleo wrote "Refunds at');
  });
});
