/** Goal: ZooKeeper is found or clearly skipped, and its load counts only what took effect. Method: a small fake of its protocol. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { expect, onTestFinished, test } from 'vitest';
import { load, zooKeeperContestant } from './contestants.js';
import type { Contestant } from './contestants.js';
import { findZooKeeper } from './installation.js';

test('what is missing is named in one line', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kv-jars-'));
  onTestFinished(() => {
    rmSync(dir, { recursive: true });
  });
  writeFileSync(join(dir, 'zookeeper-3.9.3.jar'), '');
  expect(findZooKeeper(join(dir, 'absent'), true)).toMatch(
    /^the jars .* are not in .*absent; `mvn .*$/,
  );
  expect(findZooKeeper(dir, true)).toContain('are not in');
  writeFileSync(join(dir, 'zookeeper-3.10.0.jar'), '');
  expect(findZooKeeper(dir, false)).toBe('Java is not installed');
  expect(findZooKeeper(dir, true)).toEqual({ jarsDir: dir, version: '3.10.0' });
});

const [GET_DATA, SET_DATA, CLOSE_SESSION] = [4, 5, -11];

/** The defect applies to the 50th put. Every response has the form of that to `getData`. */
async function fake(
  defect?: 'lost' | 'refused',
): Promise<{ zooKeeper: Contestant; seen: number[] }> {
  const seen: number[] = [];
  let [puts, version] = [0, 0];
  const respond = (operation: number): Buffer => {
    seen.push(operation);
    const isHit = operation === SET_DATA && ++puts === 50 && defect !== undefined;
    if (operation === SET_DATA && !isHit) version += 1;
    const response = Buffer.alloc(24 + 256 + 68).fill('v', 24, 24 + 256);
    response.writeInt32BE(response.length - 4, 0);
    response.writeInt32BE(isHit && defect === 'refused' ? -101 : 0, 16);
    response.writeInt32BE(256, 20);
    response.writeInt32BE(version, 24 + 256 + 32);
    return response;
  };
  const server = createServer({ noDelay: true }, (socket) => {
    let bytes = Buffer.alloc(0);
    socket.on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE(0)) {
        const operation = bytes.readInt32BE(8);
        bytes = bytes.subarray(4 + bytes.readInt32BE(0));
        socket.write(respond(operation));
        if (operation === CLOSE_SESSION) socket.end();
      }
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  return { zooKeeper: await zooKeeperContestant({ pid: process.pid, port }), seen };
}

const SHAPE = { connections: 3, streams: 4 };

test.each([
  ['put', SET_DATA, 103],
  ['get', GET_DATA, 105],
] as const)(
  'a load of %ss makes its requests, and closes every session',
  needs(need.linux()),
  async (verb, operation, count) => {
    const { zooKeeper, seen } = await fake();
    const sample = await load(zooKeeper, verb, SHAPE, 100);
    expect(sample.p50Ms).toBeGreaterThan(0);
    expect(seen.filter((made) => made === operation)).toHaveLength(count);
    // Three further sessions create the node, and read it before and after the load.
    expect(seen.filter((made) => made === CLOSE_SESSION)).toHaveLength(SHAPE.connections + 3);
  },
);

test.each([
  ['lost', '103 puts were acknowledged, the version rose by 102'],
  ['refused', 'refused a request with code -101'],
] as const)('a put that is %s fails the load', needs(need.linux()), async (defect, message) => {
  const { zooKeeper } = await fake(defect);
  await expect(load(zooKeeper, 'put', SHAPE, 100)).rejects.toThrow(message);
});
