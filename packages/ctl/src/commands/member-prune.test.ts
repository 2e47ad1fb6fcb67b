/** Goal: `member prune` waits for its first connection, unless waiting cannot help. Method: a connection that fails once. */
import { KvError } from '@kv/client/raw';
import { MemberListResponse } from '@kv/proto/cluster';
import { expect, it, vi } from 'vitest';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError } from '../exit.js';
import { prune } from './member-prune.js';

const HOUR_NS = 3_600_000_000_000n;

const failure = (code: KvError['code']): KvError => new KvError(code, '', { outcome: 'definite' });

function failingOnce(
  message: string,
  cause: unknown,
  stderr: (text: string) => void,
): CommandContext {
  const listed = MemberListResponse.create({});
  const connect = vi
    .fn()
    .mockRejectedValueOnce(new ExitError(ExitCode.badConnection, message, { cause }))
    .mockResolvedValue({ call: () => Promise.resolve(listed) });
  const context = {
    args: [],
    flags: { string: () => 'm1=http://m1:2380', duration: () => HOUR_NS },
    io: { stderr },
    configure: () => Promise.resolve({ config: {}, printer: { report: vi.fn() }, connect }),
  };
  return context as unknown as CommandContext;
}

it('connects again after a timeout', async () => {
  const stderr = vi.fn();
  const context = failingOnce('too late', failure('deadline'), stderr);
  expect(await prune(context)).toBe(ExitCode.success);
  expect(stderr.mock.calls).toEqual([['Waiting: too late\n']]);
});

it.each([
  ['etcdserver: authentication failed', failure('deadline')],
  ['not an endpoint', failure('config')],
  ['open ca.crt: no such file or directory', undefined],
])('gives up at once after "%s"', async (message, cause) => {
  await expect(prune(failingOnce(message, cause, vi.fn()))).rejects.toThrow(message);
});
