/** Stand-ins for `ssh`, `id` and `sudo` on the PATH. The "remote" command runs in a real shell on this machine, as sshd would run it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { temporaryDirectory } from '@kv/harness';

export interface StandIns {
  /** What the login does before it runs the command. */
  readonly login?: string;
  /** What sudo does before it runs the command. With it, the user is not root. */
  readonly sudo?: string;
}

export interface StandInSsh extends Disposable {
  readonly path: string;
  /** The arguments of each login, without the command. */
  logins(): string[];
}

export function standInSsh({ login = '', sudo }: StandIns = {}): StandInSsh {
  const directory = temporaryDirectory();
  const log = join(directory.path, 'logins');
  const programs = {
    ssh: `while [ $# -gt 1 ]; do printf '%s ' "$1"; shift; done >>'${log}'; echo >>'${log}'\n${login}\nexec sh -c "$1"`,
    id: `echo ${sudo === undefined ? 0 : 1000}`,
    sudo: `${sudo ?? ''}\nshift 2; exec "$@"`,
  };
  writeFileSync(log, '');
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(directory.path, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const before = process.env['PATH'] ?? '';
  process.env['PATH'] = directory.path + delimiter + before;
  return {
    path: directory.path,
    logins: () => readFileSync(log, 'utf8').split('\n').filter(Boolean),
    [Symbol.dispose]() {
      process.env['PATH'] = before;
      directory.remove();
    },
  };
}
