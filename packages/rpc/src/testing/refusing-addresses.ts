/** Addresses for tests at which every connection is refused: no other program can listen there while this process runs. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';

/**
 * Returns addresses of 127.0.0.1 that refuse connections, in order of their ports. Each is the local end of a
 * connection that stays open, so its port is taken but has no listener. The connections do not keep the process alive.
 */
export async function refusingAddresses(count: number): Promise<readonly string[]> {
  const server = createServer((socket) => socket.on('error', () => undefined).unref());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const ports: number[] = [];
  while (ports.length < count) {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    socket.unref();
    ports.push(socket.localPort ?? 0);
  }
  server.unref();
  return ports.sort((a, b) => a - b).map((taken) => `127.0.0.1:${taken}`);
}
