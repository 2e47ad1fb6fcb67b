/** Runs the suite of caches against each server that is available. */
import { describe } from 'vitest';
import { availableServers, type TestServer } from '../reference.js';
import { cachesSuite } from '../suite/caches.js';
import { withServer } from '../with-server.js';

describe.each(availableServers())('on $name', (binary) => {
  let server: TestServer;
  withServer(binary, (started) => {
    ({ server } = started);
  });

  cachesSuite({ options: {}, endpoint: () => server.endpoint });
});
