/** Finds the member that has opened a loopback connection, in Linux's `/proc`. A proxy cannot read that from TLS traffic. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Member } from './member.js';

export function diallerOf(socket: Socket, members: readonly Member[]): Member | undefined {
  const address = (port = 0): string =>
    `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const ends = `${address(socket.remotePort)} ${address(socket.localPort)}`;
  const rows = readFileSync('/proc/net/tcp', 'latin1').split('\n');
  const inode = rows
    .find((row) => row.includes(ends))
    ?.trim()
    .split(/\s+/)[9];
  return members.find((member) => {
    return member.isRunning && openFiles(member.process.pid).includes(`socket:[${inode ?? ''}]`);
  });
}

function openFiles(pid: number): readonly string[] {
  // The process may close a file, or exit, at any moment.
  const orNothing = (read: () => readonly string[]): readonly string[] => {
    try {
      return read();
    } catch {
      return [];
    }
  };
  return orNothing(() => readdirSync(`/proc/${pid}/fd`)).flatMap((fd) =>
    orNothing(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]),
  );
}
