/**
 * Keeps V8's compiled code of a script, beside the script or in the user's cache folder. V8 runs such code unchecked, and compares only the length
 * of the source. So a cache is read only if it is as well protected as the script or private to the user, and if one checksum matches both it and
 * the source. Any problem with reading costs only time.
 */
import type { Stats } from 'node:fs';

const fs = process.getBuiltinModule('node:fs');
const { homedir } = process.getBuiltinModule('node:os');
const { dirname, isAbsolute, join } = process.getBuiltinModule('node:path');
const { crc32 } = process.getBuiltinModule('node:zlib');

/** A file has the checksum, the length of the code, the code, and then the imports as JSON. V8 wants the code aligned to eight bytes. */
const CHECKSUM_BYTES = 4;
const HEADER_BYTES = 8;
const WRITABLE_BY_GROUP = 0o020;
const WRITABLE_BY_OTHERS = 0o022;

export interface CachedCode {
  readonly code: Buffer;
  /** The dynamic imports of the runs after which the code was taken. */
  readonly imported: readonly string[];
}

/** Windows has no user ids. There the cache is always in the user's profile, which is private. */
const user = process.geteuid?.();
const isPrivate = ({ uid, mode }: Stats): boolean =>
  user === undefined || (uid === user && (mode & WRITABLE_BY_OTHERS) === 0);

const isTurnedOff = (): boolean => process.env['NODE_DISABLE_COMPILE_CACHE'] !== undefined;

/** An empty or relative `HOME` gives no folder, because the cache would be left in every working directory. */
function folderOfUser(): string | undefined {
  const { NODE_COMPILE_CACHE = '', XDG_CACHE_HOME = '' } = user === undefined ? {} : process.env;
  if (NODE_COMPILE_CACHE !== '') return join(NODE_COMPILE_CACHE, `kvctl-${user}`);
  const caches = isAbsolute(XDG_CACHE_HOME) ? XDG_CACHE_HOME : join(homedir(), '.cache');
  return isAbsolute(caches) ? join(caches, 'kvctl', 'code') : undefined;
}

/** Makes the folders one by one, because Node's recursive attempt never ends in a place like /proc. */
function makeFolder(path: string, parentsMax: number): void {
  if (fs.existsSync(path)) return;
  if (parentsMax > 0) makeFolder(dirname(path), parentsMax - 1);
  // Under sudo, HOME may be that of another user, who could not remove what root leaves there.
  if (user === 0 && fs.statSync(dirname(path)).uid !== 0) return;
  fs.mkdirSync(path, 0o700);
}

export class CodeCache {
  readonly #path: string;
  readonly #sourceChecksum: number;
  readonly #mode: number;
  readonly #isTrusted: (file: Stats) => boolean;

  private constructor(
    path: string,
    source: Uint8Array,
    mode: number,
    isTrusted: (file: Stats) => boolean,
  ) {
    this.#path = path;
    this.#mode = mode;
    this.#isTrusted = isTrusted;
    const node = `${process.version} ${process.platform} ${process.arch}`;
    this.#sourceChecksum = crc32(source, crc32(node));
  }

  /** Returns the cache that belongs to the installation. It is read only if every user who can write it could also change the script. */
  static beside(scriptPath: string, source: Uint8Array): CodeCache {
    const script = fs.statSync(scriptPath);
    const isTrusted = ({ uid, gid, mode }: Stats): boolean =>
      (uid === script.uid || uid === 0) &&
      (mode & WRITABLE_BY_OTHERS & ~script.mode) === 0 &&
      (gid === script.gid || (mode & WRITABLE_BY_GROUP) === 0);
    return new CodeCache(`${scriptPath}.cache`, source, script.mode & 0o644, isTrusted);
  }

  /** Returns undefined if this user has no private folder for it. Each installation has one file, which the next version replaces. */
  static ofUser(scriptPath: string, source: Uint8Array): CodeCache | undefined {
    if (isTurnedOff()) return undefined;
    try {
      // This throws if HOME is not set and the user id has no entry in /etc/passwd, which is common in containers.
      const folder = folderOfUser();
      if (folder === undefined) return undefined;
      makeFolder(folder, 2);
      if (!isPrivate(fs.lstatSync(folder))) return undefined;
      return new CodeCache(join(folder, crc32(scriptPath).toString(16)), source, 0o600, isPrivate);
    } catch {
      return undefined;
    }
  }

  read(): CachedCode | undefined {
    try {
      const bytes = isTurnedOff() ? undefined : readTrustedFile(this.#path, this.#isTrusted);
      if (bytes === undefined) return undefined;
      if (bytes.readUInt32LE(0) !== this.#checksumOf(bytes)) return undefined;
      const codeEnd = HEADER_BYTES + bytes.readUInt32LE(CHECKSUM_BYTES);
      const imported = JSON.parse(bytes.toString('utf8', codeEnd)) as readonly string[];
      return { code: bytes.subarray(HEADER_BYTES, codeEnd), imported };
    } catch {
      return undefined;
    }
  }

  /**
   * Writes the file in place, so that a killed command leaves no temporary file. The checksum rejects what is torn by that, or by
   * two commands that write at once, and the next run then replaces it. Throws if the file cannot be written.
   */
  write({ code, imported }: CachedCode): void {
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt32LE(code.length, CHECKSUM_BYTES);
    const bytes = Buffer.concat([header, code, Buffer.from(JSON.stringify(imported))]);
    bytes.writeUInt32LE(this.#checksumOf(bytes));
    replaceFile(this.#path, bytes, this.#mode);
  }

  #checksumOf(file: Buffer): number {
    return crc32(file.subarray(CHECKSUM_BYTES), this.#sourceChecksum);
  }
}

function replaceFile(path: string, bytes: Buffer, mode: number): void {
  fs.rmSync(path, { force: true });
  const descriptor = fs.openSync(path, 'wx', mode);
  try {
    // A strict umask would hide the cache of an installation from the users of its programs.
    fs.fchmodSync(descriptor, mode);
    fs.writeFileSync(descriptor, bytes);
  } catch (error) {
    // The part that was written would keep the last free space of a full disk.
    fs.rmSync(path, { force: true });
    throw error;
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Examines the open file, because its path could be replaced in between. */
function readTrustedFile(path: string, isTrusted: (file: Stats) => boolean): Buffer | undefined {
  const { O_RDONLY, O_NONBLOCK } = fs.constants;
  const descriptor = fs.openSync(path, O_RDONLY | O_NONBLOCK);
  try {
    const stats = fs.fstatSync(descriptor);
    return stats.isFile() && isTrusted(stats) ? fs.readFileSync(descriptor) : undefined;
  } finally {
    fs.closeSync(descriptor);
  }
}
