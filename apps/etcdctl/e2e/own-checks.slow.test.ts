/** The case of `safeguards.slow.test.ts` that needs etcd, which lacks the Features service that a downgrade asks. */
import { etcdPath, Member, need, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { runHere } from '../conformance/run-here.js';
import { whenVersionsAreSet } from '../conformance/server.js';

test(`downgrade logs no failed request: ${etcdPath()}`, needs(need.etcd()), async () => {
  await using server = await Member.start({ program: etcdPath() });
  await whenVersionsAreSet(server);
  const { exit, stderr } = await runHere(
    [...server.ctlArgs, 'downgrade', 'validate', '3.6'],
    {},
    '',
  );
  expect(exit).toBe(0);
  expect(stderr).not.toContain('Features');
});
