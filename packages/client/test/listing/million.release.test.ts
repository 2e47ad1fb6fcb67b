/** Goal: a listing of a million keys in 20 folders makes at most 50 requests and transfers no value. */
import { needs } from '@kv/harness';
import { test } from 'vitest';
import { SERVERS } from '../with-server.js';
import { checkListing } from './at-scale.js';

for (const { name, program, skipReason } of SERVERS)
  test(
    `a million keys on ${name}`,
    { ...needs(skipReason), timeout: 600_000 },
    async ({ annotate }) => {
      await annotate(await checkListing(program, 1_000_000));
    },
  );
