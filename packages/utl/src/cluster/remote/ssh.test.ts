/** Goal: a name reaches the remote script as text. Method: give the command to a real shell, as sshd does. */
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { need, needs, succeed, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { commandOf } from './ssh.js';

const NAMES = [
  '007',
  '1e3',
  "a'b",
  '$(x)',
  '`x`',
  '!x',
  'a\\',
  'a b',
  '"',
  '*',
  '-n',
  '',
  '$HOME;',
];

it.each([0, 1000])('keeps names as text for the user %i', needs(need.posix()), async (uid) => {
  using directory = temporaryDirectory();
  // These stand-ins keep the result independent of the user who runs the test.
  const programs = { id: `echo ${uid}`, sudo: 'echo "sudo $1 $2"; shift 2; exec "$@"' };
  for (const [name, line] of Object.entries(programs))
    writeFileSync(join(directory.path, name), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  const command = commandOf({ script: [`printf '<%s>\\n' "$@"`], args: NAMES });
  const env = { PATH: directory.path + delimiter + (process.env['PATH'] ?? '') };
  const lines = (await succeed('sh', ['-c', command], { env })).trimEnd().split('\n');
  expect(lines).toEqual([
    ...(uid === 0 ? [] : ['sudo -n --']),
    ...NAMES.map((name) => `<${name}>`),
  ]);
});
