/** Ports for servers of a test: free, and each run's own, so that runs beside each other and what earlier ones left behind do not meet. */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

/** Below the ports that the system gives to outgoing connections: one of those would take a port between its choice and its use. */
const PORT_MIN = 23_000;
const PORT_MAX = 31_999;

/** Returns distinct free ports of 127.0.0.1, which no other test is given while this process lives. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(PORT_MIN, PORT_MAX + 1);
    if ((await claim(port)) && (await isFree(port))) ports.add(port);
  }
  return [...ports];
}

/**
 * A TCP port is free until its server has started, and while that restarts. Binding the UDP port with the same number
 * reserves it against other tests.
 */
function claim(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', ({ code }: NodeJS.ErrnoException) => {
      socket.close();
      // Where there is no UDP, chance must do.
      resolve(code !== 'EADDRINUSE');
    });
    socket.bind(port, '127.0.0.1', () => {
      resolve(true);
    });
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => {
      resolve(false);
    });
    server.listen(port, '127.0.0.1', () => {
      server.close(() => {
        resolve(true);
      });
    });
  });
}
