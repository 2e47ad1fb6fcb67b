/** Starts a server and a client before the first test of a `describe`, and stops them after the last. */
import { afterAll, beforeAll } from 'vitest';
import { Client } from '../src/client.js';
import { wireTransport } from '@kv/rpc/client';
import { TestServer, type Binary } from './reference.js';

export interface ServerAndClient {
  readonly server: TestServer;
  readonly client: Client;
}

/** Hands both over before the first test. */
export function withServer(binary: Binary, take: (started: ServerAndClient) => void): void {
  let started: ServerAndClient | undefined;
  beforeAll(async () => {
    const server = await TestServer.start(binary);
    const client = await Client.open({ endpoints: [server.endpoint], transport: wireTransport });
    started = { server, client };
    take(started);
  }, 120_000);
  afterAll(async () => {
    await started?.client.close();
    await started?.server[Symbol.asyncDispose]();
  });
}
