/** Identifies the build of a program. The version alone does not, because all builds between two releases share it. */
import { readFileSync } from 'node:fs';

/** The oldest release whose members and machines work with this one. It is the previous release, and docs/releasing.md raises it. */
export const OLDEST_RELEASE = '0.8.0';

/** Whether `text` begins with a version whose minor release is before {@link OLDEST_RELEASE}. */
export function isTooOld(text: string): boolean {
  const numbersOf = (version: string): number[] =>
    (/^(\d+)\.(\d+)\.\d/.exec(version) ?? []).slice(1).map(Number);
  const [major = Infinity, minor = 0] = numbersOf(text);
  const [oldestMajor = 0, oldestMinor = 0] = numbersOf(OLDEST_RELEASE);
  return (major - oldestMajor || minor - oldestMinor) < 0;
}

export interface Build {
  readonly version: string;
  /** The abbreviated commit, followed by `-dirty` if tracked files differed from it. It is unknown for a build outside of a git clone. */
  readonly commit: string | undefined;
}

/** `manifest` is the package.json of a package in which `scripts/commit.mjs` records the commit. */
export function readBuild(manifest: URL): Build {
  const { version } = JSON.parse(readFileSync(manifest, 'utf8')) as { readonly version: string };
  return { version, commit: readCommit(manifest) };
}

/** Never throws, so that a member can start without the file. */
export function readCommit(manifest: URL): string | undefined {
  try {
    return readFileSync(new URL('dist/commit.txt', manifest), 'utf8');
  } catch {
    return undefined;
  }
}

/** Returns the lines that the command `version` of a tool prints after those of etcd's tool. */
export function describeBuild(program: string, { version, commit }: Build): string {
  return `${program} version: ${version}\n${commit === undefined ? '' : `Git SHA: ${commit}\n`}`;
}
