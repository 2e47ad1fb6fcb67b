// Packs the embedded store as two tarballs for npm: `@kv/embedded` with the server's packages inside it, and `@kv/client`. The client stays
// a package of its own, so that the application and the store use the same one.
import { cpSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeBin, pnpmScript, root, toolchainEnv } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';
import { writeLibrary } from './library.mjs';
import { run } from './run.mjs';

const CLIENT = '@kv/client';

/** Writes both tarballs to the folder `out`, and returns their paths. */
export function packEmbedded(out) {
  const manifest = readManifest(root, 'packages/embedded');
  const { name, version } = manifest;
  using work = mkdtempDisposableSync(join(tmpdir(), 'kv-embedded-'));
  const parts = { types: true, tops: [name], external: [CLIENT] };
  const dependencies = writeLibrary(join(work.path, 'lib'), parts);
  for (const key of ['scripts', 'devDependencies']) delete manifest[key];
  const packed = {
    ...manifest,
    files: ['lib'],
    dependencies,
    peerDependencies: { [CLIENT]: version },
  };
  const text = JSON.stringify(packed, null, 2).replaceAll('"./dist/', '"./lib/embedded/dist/');
  writeFileSync(join(work.path, 'package.json'), `${text}\n`);
  cpSync(join(root, 'packages', 'embedded', 'README.md'), join(work.path, 'README.md'));
  cpSync(join(root, 'LICENSE'), join(work.path, 'LICENSE'));
  run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', out], {
    cwd: work.path,
  });
  const client = { cwd: join(root, 'packages', 'client'), env: toolchainEnv() };
  run(nodeBin, [pnpmScript, 'pack', '--pack-destination', out], client);
  return ['embedded', 'client'].map((each) => join(out, `kv-${each}-${version}.tgz`));
}
