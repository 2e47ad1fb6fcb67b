/**
 * Goal: the client behaves the same with our server and with the real etcd 3.7.1. Method: one list of tests, run against each server that is there
 * and over both transports.
 */
import { needs, type Member } from '@kv/harness';
import { describe } from 'vitest';
import { grpcJsTransport } from '../src/transport/grpc-js.js';
import { wireTransport } from '@kv/rpc/client';
import { SERVERS, withServer } from './with-server.js';
import { leasesSuite } from './suite/leases.js';
import { maintenanceSuite } from './suite/maintenance.js';
import { rangesSuite } from './suite/ranges.js';
import { transactionsSuite } from './suite/transactions.js';
import { watchesSuite } from './suite/watches.js';

const transports = { wire: wireTransport, 'grpc-js': grpcJsTransport };

for (const binary of SERVERS)
  describe(`with ${binary.name}`, needs(binary.skipReason), () => {
    let server: Member | undefined;
    withServer(binary.program, (started) => {
      ({ server } = started);
    });

    describe.each(Object.entries(transports))('over %s', (_name, transport) => {
      const context = { options: { transport }, endpoint: (): string => server?.endpoint ?? '' };
      transactionsSuite(context);
      rangesSuite(context);
      watchesSuite(context);
      leasesSuite(context);
      maintenanceSuite(context);
    });
  });
