/** Goal: the packed packages work on Node for Windows. Method: Wine runs them in a folder whose name has a space and an umlaut. */
import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  KVUTL,
  Member,
  need,
  needs,
  READY,
  succeed,
  temporaryDirectory,
  type TemporaryDirectory,
} from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { installPacked } from './packed.js';
import { Wine } from './wine.js';

const DAEMON = 'node_modules/@kv/etcd/dist/main.js';
const TIMEOUT_MS = 900_000;
const needsWine = needs(
  need.linux(),
  need.programs('wine', 'wineserver'),
  need.that(process.arch === 'x64', 'the processor is not x64'),
);

describe('under Wine', { ...needsWine, timeout: TIMEOUT_MS }, () => {
  let folder: TemporaryDirectory;
  let wine: Wine;
  let project: string;

  beforeAll(async () => {
    folder = temporaryDirectory();
    project = join(folder.path, 'grüne Wiese');
    wine = new Wine(folder.path);
    await Promise.all([wine.install(), installPacked(project)]);
  }, TIMEOUT_MS);

  afterAll(async () => {
    await wine.close();
    folder.remove();
  });

  it('the smoke test passes', async () => {
    copyFileSync(join(import.meta.dirname, 'smoke.mjs'), join(project, 'smoke.mjs'));
    const { exit, output } = wine.node(project, 'smoke.mjs');
    expect(await exit, output()).toBe(0);
    expect(output()).toContain('passed on win32');
  });

  it("a member takes over etcd's directory once that is closed, and stops cleanly on Ctrl+C", async () => {
    await using member = await Member.start();
    await member.client.put('key', 'value');
    await member.stop();
    await succeed(KVUTL, [
      'export',
      '--data-dir',
      member.dataDir,
      '--output',
      join(project, 'data'),
    ]);
    member.dataDir = 'data';

    const holder = wine.node(
      project,
      '--eval',
      "fs.openSync('data/member/snap/db'); console.log('open'); setInterval(() => {}, 1000)",
    );
    await expect.poll(holder.output).toContain('open');
    const refused = wine.node(project, DAEMON, ...member.flags);
    await expect.poll(refused.output).toContain('stop the etcd');
    holder.child.kill('SIGINT');
    await Promise.all([holder.exit, refused.exit]);

    const { child, exit, output } = wine.node(project, DAEMON, ...member.flags);
    await expect.poll(output).toContain(READY);
    await expect.poll(() => member.client.get('key')).toBe('value');
    const holderFile = join(project, 'data/member/holder.json');
    expect(existsSync(holderFile)).toBe(true);
    // Wine turns this signal into the console's Ctrl+C event.
    child.kill('SIGINT');
    expect(await exit, output()).toBe(0);
    expect(output()).toContain('received signal; shutting down');
    expect(existsSync(holderFile)).toBe(false);
  });
});
