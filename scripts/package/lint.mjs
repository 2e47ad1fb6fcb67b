// Packs the package in the working directory, and runs publint and attw on the tarball that a user would install.
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeBin, pnpmScript, root, toolCommand } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';

function passes(name, [program, ...args], cwd) {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' });
  if (status !== 0) {
    process.stdout.write(`${error?.message ?? `${stdout}${stderr}`}\n${name} failed\n`);
    process.exitCode = 1;
  }
  return status === 0;
}

const tool = (name, ...args) => passes(name, [...toolCommand(name), ...args], root);

const folder = mkdtempDisposableSync(join(tmpdir(), 'kv-packed-'));
try {
  if (passes('pack', [nodeBin, pnpmScript, 'pack', '--pack-destination', folder.path], '.')) {
    const tarball = join(folder.path, readdirSync(folder.path)[0]);
    tool('publint', 'run', tarball, '--strict');
    if (readManifest('.', '.').exports !== undefined)
      tool('attw', '--profile', 'esm-only', tarball);
  }
} finally {
  folder.remove();
}
