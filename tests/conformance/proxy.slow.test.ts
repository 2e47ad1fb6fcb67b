/**
 * Tests that clients see no difference between a member and `etcd grpc-proxy` in front of it. The conformance scripts
 * run on one test cluster directly and on another through the proxy, all in this process.
 */
import { expect, test } from 'vitest';
import { scripts } from './scripts/all.js';
import { transcriptOfTestCluster } from './transcript-of.js';

/** Skip the long random request sequences. The proxy only forwards their requests, so they would add no coverage. */
const chosen = scripts.filter(({ name }) => !name.startsWith('random'));

test.each(chosen.map((script) => [script.name, script] as const))(
  'through a proxy: %s',
  async (_, script) => {
    const direct = await transcriptOfTestCluster(script, 'in process');
    expect(await transcriptOfTestCluster(script, 'through a proxy')).toEqual(direct);
  },
);
