/** Goal: `doctor` names an overdue task of a real member with its cause, and the finding ends when the cause does. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Authority, eventually, Member, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { HEARTBEAT } from './conditions.js';
import { examine, expectFound, expectHealthy, kvctlFor } from './report.js';

it('reports a certificate that cannot be reloaded', async () => {
  using directory = temporaryDirectory();
  const authority = new Authority(directory.path);
  const client = authority.issue('localhost', { usage: 'server' });
  await using member = await Member.start({ args: [HEARTBEAT], tls: { client } });
  const kvctl = `${kvctlFor(member)} --cacert=${authority.file}`;
  const certificate = readFileSync(client.certFile);
  writeFileSync(client.certFile, 'not a certificate');
  await expectFound(kvctl, 'tls-reload-failed');
  writeFileSync(client.certFile, certificate);
  await expectHealthy(kvctl);
});

it('reports a backup that keeps failing', async () => {
  using directory = temporaryDirectory();
  const target = join(directory.path, 'backup');
  await using member = await Member.start({
    args: [HEARTBEAT, `--backup-dir=${target}`, '--backup-interval=1s'],
  });
  const overdue = async (): Promise<readonly string[]> => {
    const page = await (await fetch(`${member.clientUrl}/metrics`)).text();
    return page.match(/^kv_task_overdue\{.* 1$/gm) ?? [];
  };
  const { checks } = await expectHealthy(kvctlFor(member));
  expect(checks.find(({ name }) => name === 'tasks')?.status).toBe('passed');
  expect(await overdue()).toEqual([]);

  await eventually(async () => {
    rmSync(target, { recursive: true, force: true });
    writeFileSync(target, 'not a folder');
    await member.client.put('key', 'value');
  });
  await eventually(async () => {
    expect((await overdue()).join()).toContain('task="backup-log"');
  });
  const { findings } = await examine(kvctlFor(member));
  expect(findings.find(({ task }) => task?.name === 'backup-log')).toMatchObject({
    id: 'task-overdue',
    task: { cause: 'failing' },
  });
});
