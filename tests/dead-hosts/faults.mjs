// Names that get no answer, and a folder that hangs. Both need root in a network and mount namespace of their own.
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Replaces the name service of the namespace by a hosts file and a name server that never answers. Returns a function that sets the names
 * in the hosts file. Every other name is dead.
 */
export async function replaceNameService(folder) {
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const files = {
    hosts: '',
    'resolv.conf': 'nameserver 127.0.0.1\n',
    'nsswitch.conf': 'hosts: files dns\n',
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(folder, name), text);
    execFileSync('mount', ['--bind', join(folder, name), `/etc/${name}`]);
  }
  await once(createSocket('udp4').bind(53, '127.0.0.1').unref(), 'listening');
  // The file keeps its length, so that no reader finds it empty.
  return (names) => {
    const text = `127.0.0.1 localhost ${names.join(' ')}`.padEnd(200);
    writeFileSync(join(folder, 'hosts'), `${text}\n`, { flag: 'r+' });
  };
}

/** Covers a folder with a FUSE mount whose server never responds, so that every call into it blocks. Returns a function that ends this. */
export function hangFolder(path) {
  const device = openSync('/dev/fuse', 'r+');
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
  execFileSync('mount', ['-c', '-i', '-t', 'fuse', '-o', options, 'dead', path], {
    stdio: ['ignore', 'inherit', 'inherit', device],
  });
  return () => {
    closeSync(device);
    execFileSync('umount', ['-c', '-i', '-l', path]);
  };
}
