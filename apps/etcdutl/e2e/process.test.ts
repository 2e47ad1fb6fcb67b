/** Goal: what commands say arrives outside. Method: the built program as its own process: streams, exit codes, and a reader that leaves. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const run = promisify(execFile);
const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));

test('results go to standard output', async () => {
  const { stdout, stderr } = await run(process.execPath, [main, 'version']);
  expect(stdout).toMatch(/^etcdutl version: 3\.7\.1\nAPI version: 3\.7\nkvutl version: /);
  expect(stderr).toBe('');
});

test('a failure has its exit code, and its reason on standard error', async () => {
  await expect(run(process.execPath, [main, 'snapshot', 'status'])).rejects.toMatchObject({
    code: 128,
    stdout: '',
    stderr: 'Error: snapshot status requires exactly one argument\n',
  });
});

test('a reader that leaves ends the program without a word', async () => {
  const script = '"$0" "$1" completion bash | true; echo "${PIPESTATUS[0]}"';
  const { stdout, stderr } = await run('bash', ['-c', script, process.execPath, main]);
  expect(stderr).toBe('');
  expect(stdout).toMatch(/^(0|141)\n$/);
});

test('the completion script for bash proposes commands and flags', async () => {
  const script = `
    node=$0 main=$1
    kvutl() { "$node" "$main" "$@"; }
    eval "$(kvutl completion bash)"
    try() { COMP_WORDS=(kvutl "$@") COMP_CWORD=$#; _kvutl_complete; echo "\${COMPREPLY[*]}"; }
    try snapshot res
    try snapshot restore --data-d`;
  const { stdout } = await run('bash', ['-c', script, process.execPath, main]);
  expect(stdout).toBe('restore\n--data-dir\n');
}, 60_000);
