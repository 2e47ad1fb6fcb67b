// Publishes the tarballs of a release as they are, so that the registry gets the bytes that were signed.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../package/run.mjs';
import { PACKAGES } from './files.mjs';
import { throwIfInterrupted } from './interruption.mjs';

/** Returns the tarballs, each after those that it depends on, so that an interrupted publication leaves nothing that cannot be installed. */
function inOrderOfDependencies() {
  const all = new Map(
    readdirSync(PACKAGES)
      .sort()
      .map((file) => {
        const path = join(PACKAGES, file);
        const manifest = JSON.parse(run('tar', ['-xOf', path, 'package/package.json']));
        return [manifest.name, { file, path, manifest }];
      }),
  );
  const ordered = new Set();
  const add = (name) => {
    const tarball = all.get(name);
    if (tarball === undefined || ordered.has(tarball)) return;
    Object.keys(tarball.manifest.dependencies ?? {}).forEach(add);
    ordered.add(tarball);
  };
  [...all.keys()].forEach(add);
  return ordered;
}

/** Whether the registry has this very tarball, as it does when an interrupted publication is repeated. */
function isPublished({ path, manifest: { name, version } }, flags) {
  const view = ['view', `${name}@${version}`, 'dist.integrity', ...flags];
  const { stdout } = spawnSync('npm', view, { encoding: 'utf8' });
  const digest = createHash('sha512').update(readFileSync(path)).digest('base64');
  return stdout.trim() === `sha512-${digest}`;
}

export async function publishPackages(registry) {
  // In npm, a registry that the user has configured for the scope overrides `--registry`.
  const flags = [`--registry=${registry}`, `--@kv:registry=${registry}`, '--loglevel=error'];
  // npm's own retries would take minutes to report a registry that is down.
  flags.push('--fetch-retries=0');
  // An earlier attempt has published the first tarballs, so asking in advance pays only until one is missing.
  let isResuming = true;
  for (const tarball of inOrderOfDependencies()) {
    isResuming &&= isPublished(tarball, flags);
    await throwIfInterrupted();
    // npm may ask for a one-time password.
    const publish = () =>
      spawnSync('npm', ['publish', tarball.path, ...flags], { stdio: 'inherit' });
    if (!isResuming && publish().status === 0) continue;
    if (!isResuming && !isPublished(tarball, flags)) {
      throw new Error(
        `${tarball.file} was not published. Remove the cause and run the command again; it skips what the registry already has.`,
      );
    }
    process.stdout.write(`The registry already has ${tarball.file}.\n`);
  }
}
