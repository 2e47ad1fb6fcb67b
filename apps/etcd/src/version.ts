/** `etcd --version`. Installers and etcd's test framework call it often, so it does not load the modules of a member. */
import { readBuild, readCommit } from '@kv/base/build';
import { versionText } from '@kv/server/version';

const manifest = (): URL => new URL('../package.json', import.meta.url);

export const builtCommit = (): string | undefined => readCommit(manifest());

export function printVersion(): void {
  const { version: packageVersion, commit } = readBuild(manifest());
  process.stdout.write(
    versionText({ ...process, nodeVersion: process.version, packageVersion, commit }),
  );
}
