/**
 * Goal: systemd accepts the daemon's readiness message, without root and without `NotifyAccess=all`. Method: listen on
 * a socket like systemd's, which reports the process that sent each message. Node has no such sockets, so the test
 * calls the C library.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Logger } from '@kv/server';
import { notifyServiceManager } from './notify.js';

const [AF_UNIX, SOCK_DGRAM, SOL_SOCKET, SO_PASSCRED, MSG_DONTWAIT] = [1, 2, 1, 16, 0x40];
const ffi = await import('node:ffi');
interface Line {
  readonly level: string;
  readonly message: string;
  readonly hint?: string;
}
const lines: Line[] = [];
const logger: Logger = {
  enabled: () => true,
  log: (level, message, fields = {}) => {
    lines.push({ level, message, ...fields });
  },
};
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'kv-notify-'));
  lines.length = 0;
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

/**
 * Opens a notification socket like systemd's. `receive` returns the waiting message, and the sender's PID as the kernel
 * reports it.
 */
function serviceManager(name: string): { receive(): { text: string; pid: number } } {
  const int = { return: 'i32' } as const;
  const { functions: libc } = ffi.dlopen(null, {
    socket: { ...int, arguments: ['i32', 'i32', 'i32'] },
    setsockopt: { ...int, arguments: ['i32', 'i32', 'i32', 'buffer', 'u32'] },
    bind: { ...int, arguments: ['i32', 'buffer', 'u32'] },
    recvmsg: { return: 'i64', arguments: ['i32', 'buffer', 'i32'] },
    close: { ...int, arguments: ['i32'] },
  });
  const socket = libc.socket(AF_UNIX, SOCK_DGRAM, 0);
  const yes = Buffer.from(Uint32Array.of(1).buffer);
  libc.setsockopt(socket, SOL_SOCKET, SO_PASSCRED, yes, yes.length);
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(name)]);
  expect(libc.bind(socket, address, address.length)).toBe(0);
  return {
    receive() {
      const [text, control] = [Buffer.alloc(64), Buffer.alloc(64)];
      const part = BigUint64Array.of(ffi.getRawPointer(text), 64n);
      const message = BigUint64Array.of(
        ...[0n, 0n, ffi.getRawPointer(part), 1n, ffi.getRawPointer(control), 64n, 0n],
      );
      const length = Number(libc.recvmsg(socket, Buffer.from(message.buffer), MSG_DONTWAIT));
      libc.close(socket);
      // In the control message with the sender's credentials, the PID follows a header of 16 bytes.
      return {
        text: text.toString('latin1', 0, Math.max(length, 0)),
        pid: control.readInt32LE(16),
      };
    },
  };
}

describe('a ready daemon', needs(need.linux()), () => {
  it.each([
    ['a socket of the file system', () => join(directory, 's'), (name: string) => name],
    [
      'an abstract socket',
      () => `@kv-notify-${process.pid}`,
      (name: string) => `\0${name.slice(1)}`,
    ],
  ])('tells it by itself through %s', async (_, nameOf, boundAs) => {
    vi.stubEnv('PATH', directory);
    const name = nameOf();
    const manager = serviceManager(boundAs(name));
    await notifyServiceManager(name, logger);
    expect(manager.receive()).toEqual({ text: 'READY=1', pid: process.pid });
    expect(lines.map(({ message }) => message)).toEqual([
      'notifying init daemon',
      'successfully notified init daemon',
    ]);
  });
});

describe('a helper', () => {
  // This path is too long for a Unix socket address, so the process cannot send the message itself and has to run
  // `systemd-notify`.
  const unreachable = `/${'x'.repeat(200)}`;

  it('does it otherwise, and who is not root is told what the unit needs', async () => {
    vi.stubEnv('PATH', `${directory}:/bin:/usr/bin`);
    const said = join(directory, 'said');
    const script = `#!/bin/sh\necho "$NOTIFY_SOCKET $*" > "${said}"\n`;
    writeFileSync(join(directory, 'systemd-notify'), script, { mode: 0o755 });
    vi.spyOn(process, 'getuid').mockReturnValue(1000);
    await notifyServiceManager(unreachable, logger);
    await vi.waitFor(() => {
      expect(lines.at(-1)?.message).toBe('successfully notified init daemon');
    });
    expect(readFileSync(said, 'utf8')).toBe(`${unreachable} --ready --pid=${process.pid}\n`);
    expect(lines[1]).toMatchObject({ level: 'warn' });
    expect(lines[1]?.hint).toContain('NotifyAccess=all');
  });

  it('that is not there is an error in the log, and no more', async () => {
    vi.stubEnv('PATH', directory);
    await notifyServiceManager(unreachable, logger);
    await vi.waitFor(() => {
      expect(lines.at(-1)?.message).toBe('failed to notify systemd for readiness');
    });
  });
});
