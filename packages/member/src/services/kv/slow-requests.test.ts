/** The warning about a slow request names the client and the keys, and never a value. Method: a member for which every request is slow. */
import type { LogFields } from '@kv/base';
import { kvService } from '@kv/proto';
import { expect, it } from 'vitest';
import { MemoryMember } from '../../testing/index.js';
import { put, range } from '../../testing/requests.js';

it('a slow write and a slow read are logged with their client and key', async () => {
  const lines: (LogFields | undefined)[] = [];
  const member = await MemoryMember.open({
    config: { warningUnaryRequestDurationMs: -1 },
    logger: {
      enabled: () => true,
      log(_level, message, fields) {
        if (message === 'request stats' && fields?.['response type']) lines.push(fields);
      },
    },
  });
  await member.call(kvService.put, put('k', 'secret'));
  await member.call(kvService.range, range('k'));
  await member.stop();
  const remote = expect.any(String) as string;
  expect(lines).toMatchObject([
    { remote, 'response type': '/etcdserverpb.KV/Put', 'request content': 'key:"k" value_size:6' },
    { remote, 'response type': '/etcdserverpb.KV/Range', 'request content': 'key:"k"' },
  ]);
});
