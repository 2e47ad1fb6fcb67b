/**
 * What differs between Linux, macOS and Windows. Other code asks for one of these properties, and never for the name of the system.
 * `files.ts`, `signals.ts` and `terminal.ts` have the operations that differ, and README.md names the source of each fact.
 */

export interface System {
  /** Whether the interfaces of the Linux kernel may exist: `/proc`, cgroups and abstract sockets. */
  readonly hasLinuxInterfaces: boolean;
  /**
   * Whether an open file stays in its place. No rename can then replace it, and no folder above it can be renamed or deleted. A file that
   * SQLite has open cannot be renamed or deleted itself either.
   */
  readonly pinsOpenFiles: boolean;
  /** Whether the mode of a file says who may use it. Windows has access control lists, and Node makes up a mode there. */
  readonly hasFileModes: boolean;
  /**
   * The lock that belongs to one open file: an open file description lock, `flock(2)`, or any lock at all, because on Windows each lock
   * belongs to a handle.
   */
  readonly fileLock: 'description' | 'flock' | 'handle';
  /** Whether a process can die of a signal. On Windows, libuv only presents the events of the console as signals. */
  readonly hasSignals: boolean;
  /** Whether a terminal is controlled with `stty`. */
  readonly hasUnixTerminals: boolean;
  /** Whether Node can listen on a path of the file system. On Windows, a path must name a pipe. */
  readonly hasUnixSockets: boolean;
  /** Whether the kernel distributes connections among several sockets on one port. Elsewhere, libuv refuses `reusePort` with ENOTSUP. */
  readonly sharesPorts: boolean;
  /** Whether `os.setPriority` affects only the calling thread. Elsewhere it would slow down the whole process. */
  readonly hasThreadPriorities: boolean;
  /** Whether the system keeps trusted CAs in a database. */
  readonly hasCertificateStore: boolean;
  /** Whether the CAs in `/etc` are the administrator's. On Windows, any user can create that folder. */
  readonly hasCertificateFiles: boolean;
  /** Whether the files in `/etc` name all name servers. Other systems have, for example, one set for each VPN. */
  readonly hasResolverFiles: boolean;
  /** Whether Node's sockets look names up with the hint ADDRCONFIG. */
  readonly usesAddressHint: boolean;
  /** The environment variable that chooses the folder for temporary files. */
  readonly temporaryVariable: string;
}

const { platform } = process;
const isLinux = platform === 'linux';
const isMac = platform === 'darwin';
const isWindows = platform === 'win32';

export const system: System = {
  hasLinuxInterfaces: isLinux,
  pinsOpenFiles: isWindows,
  hasFileModes: !isWindows,
  fileLock: isLinux ? 'description' : isWindows ? 'handle' : 'flock',
  hasSignals: !isWindows,
  hasUnixTerminals: !isWindows,
  hasUnixSockets: !isWindows,
  sharesPorts: !isMac && !isWindows,
  hasThreadPriorities: isLinux,
  hasCertificateStore: isMac || isWindows,
  hasCertificateFiles: !isWindows,
  hasResolverFiles: isLinux,
  usesAddressHint: !isWindows,
  temporaryVariable: isWindows ? 'TEMP' : 'TMPDIR',
};
