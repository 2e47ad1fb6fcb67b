/** Goal: steps that operators know from etcd, but that do not work here, end with a message that names the right way. Method: one real member. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, KVCTL, Member, run } from '@kv/harness';
import { expect, it } from 'vitest';

it(
  'warns of a downgrade, and of a snapshot in the place of the store',
  { timeout: 120_000 },
  async () => {
    await using member = await Member.start();
    await using copy = await Member.create();
    const folder = join(copy.dataDir, 'member', 'snap');
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    await member.kvctl('snapshot', 'save', join(folder, 'db'));

    const output = await eventually(async () => {
      const { code, stdout, stderr } = await run(KVCTL, [
        ...member.ctlArgs,
        'downgrade',
        'enable',
        '3.6',
      ]);
      expect(code, stderr).toBe(0);
      return stdout + stderr;
    });
    expect(output).toContain('"kvutl export"');
    expect(
      (
        await member.process.line(
          'a downgrade is enabled, but etcd cannot open the store of this member',
        )
      )['hint'],
    ).toContain('kvutl export');
    const report = await run(KVCTL, [
      ...member.ctlArgs,
      'doctor',
      '-w=json',
      '--sample-interval=10ms',
    ]);
    expect(report.stderr).toBe('');
    const { findings } = JSON.parse(report.stdout) as { findings: { id: string }[] };
    expect(JSON.stringify(findings.find(({ id }) => id === 'downgrade-enabled'))).toContain(
      'Cancel the downgrade. etcd cannot open',
    );

    const forced = copy.launch('--force-new-cluster');
    expect((await forced.exit).code).toBe(1);
    const { error, hint } = await forced.line('discovery failed');
    expect([error, hint]).toEqual([
      expect.stringContaining('snapshot restore'),
      expect.stringMatching(/^move that file/),
    ]);
    expect(error).not.toContain('--wal-dir');
  },
);
