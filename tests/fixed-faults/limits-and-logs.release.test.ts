/** Goal: a member limits what a client can make it hold or write, and its log has the lines that operators look for. */
import { readFileSync } from 'node:fs';
import { Member } from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { testFolder } from '../support/per-test.js';
import { base64, daemonPath, post, preload, put, startMember } from './programs.js';

const MIB = 1024 * 1024;
const member = await Member.create({ program: daemonPath });
afterAll(() => member.close());
await member.start(`--audit-log=${member.path('audit.log')}`);

/** Returns the first audit record of a method, or an empty string. */
function auditRecord(method: string): string {
  const records = readFileSync(member.path('audit.log'), 'utf8').split('\n');
  return records.find((record) => record.includes(method)) ?? '';
}

it('watchers with large keys do not exhaust the heap', async () => {
  const small = await startMember(testFolder(), [], { NODE_OPTIONS: '--max-old-space-size=96' });
  // A response that is garbage collected would close its watch.
  const watches: unknown[] = [];
  for (let n = 0; n < 200; n++) {
    const request = { create_request: { key: base64(String(n).padEnd(MIB, 'k')) } };
    // The member may refuse the watch, or close its connection.
    watches.push(await post(small, 'watch', request).catch(String));
  }
  expect(/.*out of memory.*/.exec(small.process.stderr)?.[0]).toBeUndefined();
  await put(small, 'k', 'v');
  expect(watches).toHaveLength(200);
}, 600_000);

it('a role name that does not fit into a backup is refused', async () => {
  const added = await post(member, 'auth/role/add', { name: 'r'.repeat(40_000) });
  const snapshot = await (await post(member, 'maintenance/snapshot', {})).text();
  expect(snapshot.slice(0, 300)).toMatch(/^\{"result"/);
  expect(added.ok).toBe(false);
});

it('a refused request writes a short audit record', async () => {
  const refused = await post(member, 'kv/put', { key: base64('\x01'.repeat(MIB)), lease: 7 });
  expect(refused.ok).toBe(false);
  await expect.poll(() => auditRecord('Put')).toMatch(/\}$/);
  expect(auditRecord('Put').length).toBeLessThan(10_000);
});

it('a backup writes an audit record', async () => {
  await (await post(member, 'maintenance/snapshot', {})).text();
  // Records are written in order, so the record of this later request shows that the backup's record was not merely late.
  await post(member, 'kv/deleterange', { key: base64('k') });
  await expect.poll(() => auditRecord('DeleteRange')).not.toBe('');
  expect(auditRecord('Snapshot')).not.toBe('');
});

it('a member warns at the start if its memory limit is below the minimum', async () => {
  // The process sees a cgroup with a limit of 128 MiB, whether it asks Node or reads the kernel's files.
  const smallCgroup = preload(`
    const fs = process.getBuiltinModule('node:fs');
    const files = {
      '/proc/self/cgroup': '0::/',
      '/proc/self/mountinfo': '1 0 0:1 / /cgroup rw - cgroup2 cgroup2 rw',
      '/cgroup/memory.max': '${128 * MIB}',
    };
    const read = fs.readFileSync;
    fs.readFileSync = (path, options) => files[path] ?? read(path, options);
    process.getBuiltinModule('node:module').syncBuiltinESMExports();
    process.constrainedMemory = () => ${128 * MIB};`);
  const small = await startMember(testFolder(), [], smallCgroup);
  const warnings = small.process.lines
    .filter(({ level }) => level === 'warn')
    .map(({ msg }) => msg);
  expect(warnings.join('; ')).toMatch(/memory.*256 MiB/);
});

it("an election is logged with etcd's messages", () => {
  const messages = member.process.lines.map(({ msg }) => msg).join('; ');
  expect(messages).toMatch(/became leader at term \d+/);
  expect(messages).toMatch(/elected leader \w+ at term \d+/);
});
