// Trains a zstd dictionary on the samples of `record.mjs`, and prints it as a module for `@kv/mvcc`. It needs the program `zstd`.
//
//   node scripts/dictionary/build.mjs FOLDER ID > MODULE.ts
//
// Stores depend on every byte of a released dictionary. A better one needs a new id, a new module and a new data format.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { constants, zstdCompressSync } from 'node:zlib';

const [folder, id] = process.argv.slice(2);
if (id === undefined) throw new Error('usage: build.mjs FOLDER ID');

const DICTIONARY_BYTES = 48 * 1024;
/** The level at which the store compresses with the dictionary. The tables of its entropy coder are fitted to that. */
const LEVEL = 3;

const work = mkdtempSync(join(tmpdir(), 'kv-dictionary-'));
try {
  const file = join(work, 'dictionary');
  const settings = [`--maxdict=${DICTIONARY_BYTES}`, `--dictID=${id}`, `-${LEVEL}`];
  execFileSync('zstd', [
    '-q',
    '--train-fastcover=d=8,k=1000',
    ...settings,
    '-r',
    folder,
    '-o',
    file,
  ]);
  const params = { [constants.ZSTD_c_compressionLevel]: 19 };
  const text = zstdCompressSync(readFileSync(file), { params }).toString('base64');
  console.log(`/**
 * The zstd dictionary for the objects of Kubernetes, compressed with zstd and in base64. \`scripts/dictionary/build.mjs\` generated this file.
 * Never change it: stores of data format 5 cannot be read without exactly these bytes.
 */
export const KUBERNETES_DICTIONARY: string = \`
${text.replace(/.{1,160}/g, '$&\n')}\`;`);
} finally {
  rmSync(work, { recursive: true });
}
