/** Goal: `user passwd` warns if the user cannot log in with the new password, and otherwise behaves as etcdctl's. Method: a real member. */
import { KVCTL, Member, run } from '@kv/harness';
import { expect, it } from 'vitest';

it('warns only of a user who was created without a password', { timeout: 60_000 }, async () => {
  await using member = await Member.start({ args: ['--bcrypt-cost=4'] });
  await member.kvctl('user', 'add', 'ann:a');
  await member.kvctl('user', 'add', 'app', '--no-password');
  const passwd = (...args: string[]): ReturnType<typeof run> =>
    run(KVCTL, [...member.ctlArgs, 'user', 'passwd', '--interactive=false', ...args], {
      input: 'new\n',
    });

  const updated = { code: 0, stdout: 'Password updated\n' };
  expect(await passwd('ann')).toMatchObject({ ...updated, stderr: '' });
  const warned = await passwd('app');
  expect(warned).toMatchObject(updated);
  expect(warned.stderr).toMatch(/^Warning: user app was created without a password/);
  for (const format of ['--write-out=json', '--write-out=protobuf'])
    expect((await passwd('app', format)).stdout).toBe((await passwd('ann', format)).stdout);
});
