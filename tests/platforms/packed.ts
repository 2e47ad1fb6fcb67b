/** Installs the packed packages in a new project, as a user would. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { packedFolder } from '@kv/harness';
import { installInto } from '../../scripts/npm.mjs';

/** Makes `folder` a project that has every package in `node_modules/@kv`, except the optional engines. Needs the npm registry. */
export async function installPacked(folder: string): Promise<void> {
  const packages = join(await packedFolder('packages'), 'packages');
  const names = readdirSync(packages).filter((name) => !/^kv-engine-[a-z]/.test(name));
  installInto(
    folder,
    names.map((name) => join(packages, name)),
  );
}
