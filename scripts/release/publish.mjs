// Publishes the tarballs of a release as they are, so that the registry gets the bytes that were signed.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../package/run.mjs';
import { PACKAGES } from './files.mjs';

/** Whether the registry has this very tarball, as it does when an interrupted publication is repeated. */
function isPublished(tarball, flags) {
  const { name, version } = JSON.parse(run('tar', ['-xOf', tarball, 'package/package.json']));
  const view = ['view', `${name}@${version}`, 'dist.integrity', ...flags];
  const { stdout } = spawnSync('npm', view, { encoding: 'utf8' });
  const digest = createHash('sha512').update(readFileSync(tarball)).digest('base64');
  return stdout.trim() === `sha512-${digest}`;
}

export function publishPackages(registry) {
  // In npm, a registry that the user has configured for the scope overrides `--registry`.
  const flags = [`--registry=${registry}`, `--@kv:registry=${registry}`, '--loglevel=error'];
  for (const name of readdirSync(PACKAGES).sort()) {
    const tarball = join(PACKAGES, name);
    // npm may ask for a one-time password.
    if (spawnSync('npm', ['publish', tarball, ...flags], { stdio: 'inherit' }).status === 0)
      continue;
    if (!isPublished(tarball, flags)) throw new Error(`${name} was not published.`);
    process.stdout.write(`The registry already has ${name}.\n`);
  }
}
