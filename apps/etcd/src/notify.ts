/**
 * Notifies systemd that the daemon is ready (sd_notify(3)). By default systemd accepts that message only from the main
 * process, and Node has no Unix datagram sockets. So the daemon calls the C library through `node:ffi`. On a Node
 * without that module it runs `systemd-notify`, whose message systemd accepts only if it comes from root or the unit
 * has `NotifyAccess=all`.
 */
import { execFile } from 'node:child_process';
import { system } from '@kv/base/system';
import type { Logger } from '@kv/server';
import { importFfi } from '@kv/base/ffi';

const READY = 'READY=1';

/** The values of these constants on Linux, the only system that has systemd. */
const AF_UNIX = 1;
const SOCK_DGRAM_CLOEXEC = 2 | 0o2000000;
const MSG_NOSIGNAL = 0x4000;
/** The size of `sun_path` in `sockaddr_un`. */
const PATH_BYTES_MAX = 108;

/** Never throws. If it has to run `systemd-notify`, it does not wait for that process to finish. */
export async function notifyServiceManager(
  socketPath: string | undefined,
  logger: Logger,
): Promise<void> {
  logger.log('info', 'notifying init daemon');
  if (socketPath === undefined || socketPath === '' || (await sendDatagram(socketPath, READY))) {
    logger.log('info', 'successfully notified init daemon');
    return;
  }
  notifyByHelper(socketPath, logger);
}

/**
 * Sends a datagram from this process, and returns whether that succeeded. A path that starts with `@` names an abstract
 * socket.
 */
async function sendDatagram(socketPath: string, text: string): Promise<boolean> {
  const name = Buffer.from(socketPath.replace(/^@/, '\0'));
  if (!system.hasLinuxInterfaces || name.length >= PATH_BYTES_MAX) return false;
  try {
    const { dlopen } = await importFfi();
    // `null` opens the running program, which already contains the C library, whether that is glibc or musl.
    const { lib, functions: libc } = dlopen(null, {
      socket: { return: 'i32', arguments: ['i32', 'i32', 'i32'] },
      sendto: { return: 'i64', arguments: ['i32', 'buffer', 'u64', 'i32', 'buffer', 'u32'] },
      close: { return: 'i32', arguments: ['i32'] },
    });
    const descriptor = libc.socket(AF_UNIX, SOCK_DGRAM_CLOEXEC, 0);
    const message = Buffer.from(text);
    const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), name]);
    const length = BigInt(message.length);
    const sent = libc.sendto(descriptor, message, length, MSG_NOSIGNAL, address, address.length);
    libc.close(descriptor);
    lib.close();
    return sent === length;
  } catch {
    // This Node has no `node:ffi`, or does not permit its use.
    return false;
  }
}

function notifyByHelper(socketPath: string, logger: Logger): void {
  const env = { PATH: process.env['PATH'], NOTIFY_SOCKET: socketPath };
  execFile('systemd-notify', ['--ready', `--pid=${process.pid.toString()}`], { env }, (error) => {
    if (error !== null) {
      logger.log('error', 'failed to notify systemd for readiness', { error });
      return;
    }
    if (process.getuid?.() !== 0) {
      logger.log('warn', 'systemd may ignore that the daemon is ready', {
        why: `Node ${process.versions.node} cannot notify it without a helper process`,
        hint: 'set NotifyAccess=all in the unit, or use the Node of the release archive',
      });
    }
    logger.log('info', 'successfully notified init daemon');
  });
}
