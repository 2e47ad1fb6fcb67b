/** Installs the packed packages in a new project. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packedFolder, ROOT, succeed } from '@kv/harness';

const PNPM = join(ROOT, '.toolchain/node_modules/pnpm/bin/pnpm.mjs');

/**
 * Makes `folder` a project that has every package in `node_modules/@kv`, except the optional engines. It needs the npm registry. pnpm
 * writes npm's layout here, in a fraction of npm's time.
 */
export async function installPacked(folder: string): Promise<void> {
  const packages = join(await packedFolder('packages'), 'packages');
  const names = readdirSync(packages).filter((name) => !/^kv-engine-[a-z]/.test(name));
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
  writeFileSync(join(folder, 'pnpm-workspace.yaml'), 'nodeLinker: hoisted\n');
  await succeed(PNPM, ['add', '--ignore-scripts', ...names.map((name) => join(packages, name))], {
    cwd: folder,
  });
}
