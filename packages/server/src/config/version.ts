/**
 * Internal entry point. Builds the output of `--version`. This file imports nothing, so that the daemon can print the version without loading
 * a member.
 */

/** The version of etcd whose API this server implements. */
const ETCD_VERSION = '3.7.1';

/** What etcd prints in place of a commit that it does not know. */
export const UNKNOWN_COMMIT = 'Not provided (use ./build instead of go build)';

/** The facts about the running process that `--version` prints. */
export interface Runtime {
  readonly packageVersion: string;
  /** The commit from which the program was built, if it is known. */
  readonly commit?: string | undefined;
  /** The version in the format of `process.version`, such as `v26.10.0`. */
  readonly nodeVersion: string;
  readonly platform: string;
  readonly arch: string;
}

const GO_ARCH: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', ppc64: 'ppc64le' };
const GO_PLATFORM: Readonly<Record<string, string>> = { win32: 'windows' };

/** Translates Node's name of a CPU architecture to Go's. etcd lists its supported architectures under Go's names. */
export const goArchOf = (arch: string): string => GO_ARCH[arch] ?? arch;
export const goPlatformOf = (platform: string): string => GO_PLATFORM[platform] ?? platform;

/** Returns the four lines that etcd prints, and a fifth with the version of this package. */
export function versionText(runtime: Runtime): string {
  const { packageVersion, nodeVersion, platform, arch } = runtime;
  return [
    `etcd Version: ${ETCD_VERSION}`,
    `Git SHA: ${runtime.commit ?? UNKNOWN_COMMIT}`,
    `Go Version: node${nodeVersion.replace(/^v/, '')}`,
    `Go OS/Arch: ${goPlatformOf(platform)}/${goArchOf(arch)}`,
    `Package Version: ${packageVersion}`,
    '',
  ].join('\n');
}
