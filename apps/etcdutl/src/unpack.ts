/**
 * Backups that were encrypted with age, or compressed with gzip or zip as RKE and k3s do. They are recognized by their first bytes, whatever
 * their name is, and may come through a pipe.
 */
import { createReadStream, createWriteStream, existsSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { crc32, createGunzip, createInflateRaw } from 'node:zlib';
import { AgeError, decryptFile, isAgeFile, type Identities } from '@kv/age';
import { FileSource, hasMark } from '@kv/bolt';
import { isDatabase } from '@kv/snapshot';
import { isStore } from './database-file.js';
import { GIVE_IDENTITY } from './identity.js';
import { isPipe, withPiped } from './piped-input.js';
import { withScratch } from './scratch.js';
import { failure, Hint } from './utility.js';
import { readZipDirectory, type ZipEntry } from './zip-directory.js';

const MARKS = { gzip: '1f8b08', zip: '504b0304' } as const;
type Packing = keyof typeof MARKS;

/** Formats that we do not read, each with its mark, the mark's offset, and a command that unpacks it. */
const OTHER_FORMATS = [
  ['is compressed with xz', 'fd377a585a00', 0, 'xz -dc'],
  ['is compressed with bzip2', '425a68', 0, 'bzip2 -dc'],
  ['is compressed with zstd', '28b52ffd', 0, 'zstd -dc'],
  ['is compressed with lz4', '04224d18', 0, 'lz4 -dc'],
  ['is a 7z archive', '377abcaf271c', 0, '7z x'],
  ['is a tar archive', '7573746172', 257, 'tar -xf'],
] as const;

/** Without this check, a sound backup in such a format would be reported as truncated or damaged. */
function refuseOtherFormat(path: string): void {
  if (!existsSync(path) || !statSync(path).isFile() || isBackup(path)) return;
  for (const [what, mark, at, command] of OTHER_FORMATS) {
    if (!hasMark(path, Buffer.from(mark, 'hex'), at)) continue;
    const pipe = command.endsWith('-dc')
      ? ' To read the result from a pipe, give - as the file.'
      : '';
    throw failure(
      `${path} ${what}, which kvutl does not read`,
      new Hint(`unpack it with \`${command}\`.${pipe}`),
    );
  }
}

/** Keeps a pipe with something else from filling the disk. */
function refuseUnknownStart(path: string): void {
  if (isBackup(path) || isAgeFile(path) || packingOf(path) !== undefined) return;
  refuseOtherFormat(path);
  const hint = 'if another program has packed or encoded it, undo that first.';
  throw failure(`${path} does not begin like a snapshot`, new Hint(hint));
}

function packingOf(path: string): Packing | undefined {
  if (!existsSync(path) || !statSync(path).isFile()) return undefined;
  return (['gzip', 'zip'] as const).find((packing) =>
    hasMark(path, Buffer.from(MARKS[packing], 'hex')),
  );
}

/** The size after unpacking, or a lower bound for it. Undefined for a file that is not compressed. */
export function unpackedBytes(path: string): number | undefined {
  const packing = packingOf(path);
  if (packing === undefined) return undefined;
  using source = new FileSource(path);
  if (packing === 'zip') return Math.max(0, ...readZipDirectory(source).map(({ bytes }) => bytes));
  // gzip ends with the size modulo 4 GiB. In a file that was cut short these bytes are arbitrary, so they count only if plausible.
  const stated =
    source.bytes < 4 ? 0 : Buffer.from(source.read(source.bytes - 4, 4)).readUInt32LE();
  return stated % 32 === 0 && stated % 512 <= 32 ? stated : source.bytes;
}

/** Runs `work` with `path`, or with the backup that is unpacked from it. `scratch`: the folder to unpack in. */
export function withUnpacked<T>(
  path: string,
  work: (file: string) => Promise<T>,
  scratch?: string,
): Promise<T> {
  if (isPipe(path))
    return withPiped(
      path,
      refuseUnknownStart,
      (file) => withUnpacked(file, work, scratch),
      scratch,
    );
  refuseOtherFormat(path);
  if (isAgeFile(path)) {
    const hint = 'this command takes no key. Use `kvutl snapshot verify --identity`.';
    throw failure(`${path} is encrypted`, new Hint(hint));
  }
  const packing = packingOf(path);
  if (packing === undefined) return work(path);
  return withScratch(
    async (folder) => work(await unpack(path, packing, folder)),
    scratch ?? { source: path, bytes: unpackedBytes(path) ?? 0 },
  );
}

/** Like `withUnpacked`, for a command that takes `--identity`. The whole file is authenticated before `work` begins. */
export function withDecrypted<T>(
  path: string,
  identities: Identities | undefined,
  work: (file: string) => Promise<T>,
  scratch?: string,
): Promise<T> {
  if (isPipe(path))
    return withPiped(
      path,
      refuseUnknownStart,
      (file) => withDecrypted(file, identities, work, scratch),
      scratch,
    );
  if (!isAgeFile(path)) return withUnpacked(path, work, scratch);
  if (identities === undefined) {
    throw failure(`${path} is encrypted, and no identity was given`, new Hint(GIVE_IDENTITY));
  }
  return withScratch(
    async (folder) => {
      const file = join(folder, 'decrypted');
      await decryptFile(path, file, identities).catch((error: unknown) => {
        if (!(error instanceof AgeError)) throw error;
        const cause = error.code === 'wrongKey' ? new Hint(GIVE_IDENTITY) : error;
        throw failure(`${path} cannot be decrypted: ${error.message}`, cause);
      });
      return withUnpacked(file, work, scratch);
    },
    scratch ?? { source: path, bytes: statSync(path).size },
  );
}

const isBackup = (path: string): boolean => isDatabase(path) || isStore(path);

async function unpack(path: string, packing: Packing, folder: string): Promise<string> {
  try {
    return await (packing === 'zip' ? unzip(path, folder) : gunzip(path, folder));
  } catch (error) {
    const isDamage = error instanceof Error && 'code' in error && /^Z_/.test(String(error.code));
    if (!isDamage) throw error;
    // The first header was recognized, so zlib can only mean one that it expected after a complete gzip stream.
    if (packing === 'gzip' && error.message === 'incorrect header check') {
      throw failure(
        `${path} has other bytes after its gzip data`,
        new Hint('unpack it with `gzip -dc`, which ignores them.'),
      );
    }
    throw failure(`${path} is a damaged ${packing} file: ${error.message}`, error);
  }
}

async function gunzip(path: string, folder: string): Promise<string> {
  const file = join(folder, 'backup');
  await pipeline(createReadStream(path), createGunzip(), createWriteStream(file, { mode: 0o600 }));
  if (isBackup(file)) return file;
  if (isAgeFile(file))
    throw failure(`${path} unpacks to an encrypted file. Unpack it with gunzip first`);
  throw failure(`${path} does not unpack to a snapshot. If it is a tar archive, extract it first`);
}

/** RKE puts the state of its cluster beside the snapshot. Names in the archive are never used as paths. */
async function unzip(path: string, folder: string): Promise<string> {
  const found: { readonly name: string; readonly file: string }[] = [];
  using source = new FileSource(path);
  for (const [index, entry] of readZipDirectory(source).entries()) {
    if (entry.bytes === 0) continue;
    const file = join(folder, `backup-${index}`);
    await extract(path, entry, file);
    if (isBackup(file)) found.push({ name: entry.name, file });
    else rmSync(file);
  }
  const [only] = found;
  if (only !== undefined && found.length === 1) return only.file;
  const names = found.map(({ name }) => name).join(', ');
  const problem =
    only === undefined ? 'holds no snapshot' : `holds several snapshots (${names}): extract one`;
  throw failure(`${path} ${problem}`);
}

async function extract(path: string, entry: ZipEntry, file: string): Promise<void> {
  const damaged = (): Error =>
    failure(`${path} is a damaged zip file: ${entry.name} does not match its checksum`);
  if (entry.packedBytes === 0) throw damaged();
  const packed = createReadStream(path, { start: entry.at, end: entry.at + entry.packedBytes - 1 });
  async function* checked(chunks: Readable): AsyncGenerator<Buffer> {
    let [checksum, bytes] = [0, 0];
    for await (const chunk of chunks as AsyncIterable<Buffer>) {
      checksum = crc32(chunk, checksum);
      bytes += chunk.length;
      if (bytes > entry.bytes) throw damaged();
      yield chunk;
    }
    if (checksum !== entry.checksum || bytes !== entry.bytes) throw damaged();
  }
  const output = createWriteStream(file, { mode: 0o600 });
  if (entry.isDeflated) await pipeline(packed, createInflateRaw(), checked, output);
  else await pipeline(packed, checked, output);
}
