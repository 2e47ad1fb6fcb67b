/** Goal: a command of `lock` or `watch` runs as it would under etcdctl. Method: a shell that exits with 0 only if it finds what is expected. */
import { need, needs } from '@kv/harness';
import { afterEach, expect, it, vi } from 'vitest';
import { startProgram } from './processes.js';

afterEach(() => {
  vi.unstubAllEnvs();
});

const outcomeOf = (...command: string[]) => startProgram(command, {}).outcome;

it.each([
  ['--require=agent', '[ "$NODE_OPTIONS" = --require=agent ]'],
  ['', '[ -z "${NODE_OPTIONS+set}" ]'],
])(
  'gives the command the NODE_OPTIONS %j of the caller',
  needs(need.linux()),
  async (outer, check) => {
    vi.stubEnv('NODE_OPTIONS', '');
    vi.stubEnv('KV_OUTER_NODE_OPTIONS', outer);
    const script = `${check} && [ -z "\${KV_OUTER_NODE_OPTIONS+set}" ]`;
    expect(await outcomeOf('sh', '-c', script)).toBeUndefined();
  },
);

it('lets the command survive SIGHUP only under nohup', needs(need.linux()), async () => {
  const hangUp = ['sh', '-c', 'kill -HUP $$; exit 7'];
  vi.stubEnv('KV_NOHUP', undefined);
  expect(await outcomeOf(...hangUp)).toMatchObject({ text: 'signal: hangup' });
  vi.stubEnv('KV_NOHUP', '1');
  expect(await outcomeOf(...hangUp)).toMatchObject({ status: 7 });
  expect(await outcomeOf('no-such-program')).toMatchObject({ kind: 'start' });
});
