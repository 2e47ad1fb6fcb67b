/** Runs the suite of caches against each server that is available. */
import { needs, type Member } from '@kv/harness';
import { describe } from 'vitest';
import { SERVERS, withServer } from '../with-server.js';
import { cachesSuite } from '../suite/caches.js';

for (const binary of SERVERS)
  describe(`on ${binary.name}`, needs(binary.skipReason), () => {
    let server: Member;
    withServer(binary.program, (started) => {
      ({ server } = started);
    });

    cachesSuite({ options: {}, endpoint: () => server.endpoint });
  });
