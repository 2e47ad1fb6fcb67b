// A package manager runs this when it installs the repository from its git address, or packs it. It builds the workspace and writes the
// result to lib/, the only folder of the package `kv`. It runs on any Node >= 20. The argument is the name of the lifecycle script.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isWindows } from '../platforms.mjs';
import { nodeBin, root } from '../toolchain.mjs';
import { writeLibrary } from './library.mjs';

const lib = join(root, 'lib');

/** To the shell, the second line starts our Node on the file. To Node, it is a string and a comment. */
const ON_OWN_NODE = `#!/bin/sh
':' //; main=$(readlink -f "$0") && exec "\${main%/*}/../../node" "$main" "$@"`;

function run(program, args) {
  const { status } = spawnSync(program, args, { cwd: root, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/** A git install is built on the machine that uses it. If that machine's Node cannot run the programs, they get the Node that built them. */
async function addNodeIfTooOld() {
  const { nodeProblem } = await import('../../packages/base/dist/node-version.js');
  if (nodeProblem(process.versions.node) === undefined) return;
  copyFileSync(nodeBin, join(lib, 'node'));
  const { bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const path of Object.values(bin).map((main) => join(root, main))) {
    const text = readFileSync(path, 'utf8').replace(/^#!.*/, () => ON_OWN_NODE);
    writeFileSync(path, text);
  }
}

// For a git dependency, npm and yarn 1 run only `prepare`. pnpm also runs that when it installs the workspace itself, so it builds in
// `prepack`, as later versions of yarn do.
const usesPrepack = /^(pnpm\/|yarn\/(?!1\.))/.test(process.env.npm_config_user_agent ?? '');
if (process.argv[2] === (usesPrepack ? 'prepack' : 'prepare')) {
  run(process.execPath, [join(root, 'scripts', 'workspace.mjs'), 'build']);
  const isPacking = usesPrepack || ['pack', 'publish'].includes(process.env.npm_command);
  // npm runs this twice for a git dependency: after it has installed the dependencies, and before it packs the result.
  if (isPacking || !existsSync(lib)) {
    writeLibrary(lib, { isForNpm: true });
    // A tarball is for other machines, and Windows has no shell for the launcher.
    if (!isPacking && !isWindows) await addNodeIfTooOld();
  }
}
