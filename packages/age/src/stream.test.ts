/** Goal: our files are age files, and no change to one goes unnoticed. Method: compare with the library, and change files in each way. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as library from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { headerLength, labelOf } from './header.js';
import { newKeyPair, parseIdentities, readIdentities } from './identities.js';
import { CHUNK_BYTES, SALT_BYTES, TAG_BYTES } from './payload.js';
import { parseRecipients } from './recipients.js';
import { decrypt, encrypt } from './stream.js';

const [ann, bob] = [await newKeyPair(), await newKeyPair()];
const eve = await newKeyPair('postQuantum');
const identitiesIn = (text: string) => parseIdentities(new Map([['keys.txt', text]]));

const plainOf = (length: number): Buffer => Buffer.alloc(length, 'seven b');

function inPieces(bytes: Uint8Array, size: number): AsyncIterable<Uint8Array> {
  const count = Math.ceil(bytes.length / size);
  return Readable.from(
    Array.from({ length: count }, (_, n) => bytes.subarray(n * size, (n + 1) * size)),
  );
}

async function seal(plain: Uint8Array, size = 50_000, keys = [ann.recipient]): Promise<Buffer> {
  const header = await (await parseRecipients(keys)).newHeader('a/label');
  const pieces: Buffer[] = [];
  for await (const piece of encrypt(inPieces(plain, size), header)) pieces.push(Buffer.from(piece));
  return Buffer.concat(pieces);
}

const open = async (file: Uint8Array, size = 50_000, key = ann.identity): Promise<Buffer> =>
  buffer(decrypt(inPieces(file, size), await identitiesIn(key)));

const LENGTHS = [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES];

it.each(LENGTHS)('agrees with the library on %i bytes, in pieces of any size', async (length) => {
  const plain = plainOf(length);
  const [encrypter, decrypter] = [new library.Encrypter(), new library.Decrypter()];
  encrypter.addRecipient(ann.recipient);
  decrypter.addIdentity(ann.identity);
  const theirs = await encrypter.encrypt(plain);
  for (const size of [length < 2 ? 1 : 97, CHUNK_BYTES, CHUNK_BYTES + TAG_BYTES, 2 ** 20]) {
    expect(plain.equals(await decrypter.decrypt(await seal(plain, size)))).toBe(true);
    expect(plain.equals(await open(theirs, size))).toBe(true);
  }
});

it('encrypts for a post-quantum key, and opens files of both kinds with one identity file', async () => {
  const [older, newer] = [await seal(plainOf(9)), await seal(plainOf(9), 9, [eve.recipient])];
  expect(newer.toString('latin1')).toContain('\n-> mlkem768x25519 ');
  for (const file of [older, newer])
    expect(await open(file, 500, `${ann.identity}\n${eve.identity}`)).toEqual(plainOf(9));
  await expect(open(newer)).rejects.toMatchObject({ code: 'wrongKey' });
  await expect(open(older, 500, eve.identity)).rejects.toMatchObject({ code: 'wrongKey' });
});

it('opens with the key of any one recipient, and with no other', async () => {
  const forBoth = await seal(plainOf(9), 9, [ann.recipient, bob.recipient]);
  expect(await open(forBoth, 9, ann.identity)).toEqual(plainOf(9));
  expect(await open(forBoth, 9, `# a comment\r\n\r\n${bob.identity}\r\n`)).toEqual(plainOf(9));
  await expect(open(await seal(plainOf(9)), 9, bob.identity)).rejects.toMatchObject({
    code: 'wrongKey',
  });
});

it('gives each file a key of its own, and shows its label without a key', async () => {
  const recipients = await parseRecipients([ann.recipient]);
  const [labelled, bare] = [await recipients.newHeader('x/y.db'), await recipients.newHeader()];
  expect(labelled.fileKey).not.toEqual(bare.fileKey);
  expect([labelOf(labelled.bytes), labelOf(bare.bytes)]).toEqual(['x/y.db', undefined]);
});

describe('a file of three chunks is refused', async () => {
  const file = await seal(plainOf(2 * CHUNK_BYTES + 100));
  const start = (headerLength(file) ?? 0) + SALT_BYTES;
  const size = CHUNK_BYTES + TAG_BYTES;
  const chunk = (n: number): Buffer => file.subarray(start + n * size, start + (n + 1) * size);
  const withChunks = (...order: number[]): Buffer =>
    Buffer.concat([file.subarray(0, start), ...order.map(chunk)]);
  const flipped = (at: number): Buffer =>
    Buffer.from(file).fill(file.readUInt8(at) ^ 1, at, at + 1);
  const foreign = await seal(plainOf(2 * CHUNK_BYTES + 100));

  it.each<[string, Buffer]>([
    ['with a changed version', flipped(3)],
    ['with a changed label', flipped(file.indexOf('a/label'))],
    ['with a changed salt', flipped(start - 1)],
    ['with a changed chunk', flipped(start + size + 5)],
    ['with a changed last byte', flipped(file.length - 1)],
    ['with reordered chunks', withChunks(1, 0, 2)],
    ['with a repeated chunk', withChunks(0, 0, 1, 2)],
    ['without its middle chunk', withChunks(0, 2)],
    ['without its last chunk', withChunks(0, 1)],
    ['without any chunk', withChunks()],
    ['with the chunks of another file', Buffer.concat([withChunks(), foreign.subarray(start)])],
    ['with bytes after its end', Buffer.concat([file, Buffer.of(0)])],
    ['if it ends in its header', file.subarray(0, 40)],
    ['if it is empty', Buffer.of()],
  ])('%s', async (_, changed) => {
    await expect(open(changed)).rejects.toMatchObject({ code: 'damaged' });
  });
});

it('gives a set of recipients the same id in any order', async () => {
  const idOf = async (...keys: string[]): Promise<string> => (await parseRecipients(keys)).id;
  expect(await idOf(ann.recipient, bob.recipient)).toBe(
    await idOf(bob.recipient, ann.recipient, bob.recipient),
  );
  expect(await idOf(ann.recipient)).not.toBe(await idOf(ann.recipient, bob.recipient));
});

const mistyped = (key: string): string =>
  key.slice(0, -1) + (/q$/i.test(key) ? '2' : key.startsWith('age') ? 'q' : 'Q');

it.each<[string, readonly string[]]>([
  ['no recipient was given', []],
  ['the recipient is not a public key of age', ['']],
  ['the recipient is an SSH key, but only the keys that', ['ssh-ed25519 AAAA']],
  ['the recipient is not a whole post-quantum key', [eve.recipient.slice(0, 1000)]],
  ['the recipient is not a valid public key', [mistyped(eve.recipient)]],
  ['`age-keygen -pq=false` creates an X25519 key', [ann.recipient, eve.recipient]],
  ['the recipient is the key of a plugin', [`age1tagpq1${'q'.repeat(2000)}`]],
  ['the recipient is the key of a plugin, but only', [`age1yubikey1${'q'.repeat(59)}`]],
  ['the recipient is a secret key', ['AGE-PLUGIN-YUBIKEY-1QQQQ']],
  ['recipient 2 is not a valid public key', [ann.recipient, mistyped(bob.recipient)]],
  ['the recipient is a secret key', [ann.identity]],
])('refuses recipients: %s', async (message, keys) => {
  const error = await parseRecipients(keys).catch(String);
  expect(error).toContain(message);
  expect(error).not.toContain(ann.identity);
});

it.each([
  ['holds no key', '# only a comment\n'],
  ['holds a public key', ann.recipient],
  ['is itself encrypted', 'age-encryption.org/v1\n-> scrypt'],
  ['is itself encrypted, and passphrases are not', '-----BEGIN AGE ENCRYPTED FILE-----\n'],
  ['holds an SSH key, but only the keys that', '-----BEGIN OPENSSH PRIVATE KEY-----\n'],
  ['has no valid secret key of age in line 2', '# comment\nAGE-SECRET-KEY-PQ-1QQQQ\n'],
  ['holds the key of a plugin, but only', 'AGE-PLUGIN-YUBIKEY-1QQQ'],
  ['has no valid secret key of age in line 2', `\n${mistyped(ann.identity)}`],
])('refuses an identity file that %s', async (message, text) => {
  const error = await identitiesIn(text).catch((thrown: unknown) => thrown);
  expect(String(error)).toContain(`the identity file keys.txt ${message}`);
  expect(error).not.toHaveProperty('cause');
});

it('says that no identity opens a file with a passphrase', async () => {
  const encrypter = new (await import('age-encryption')).Encrypter();
  encrypter.setPassphrase('passphrase');
  encrypter.setScryptWorkFactor(1);
  const file = Buffer.from(await encrypter.encrypt('text'));
  const header = file.subarray(0, file.indexOf('\n', file.indexOf('\n--- ') + 1) + 1);
  const identities = await identitiesIn(ann.identity);
  await expect(identities.fileKeyOf(header)).rejects.toThrow('encrypted with a passphrase');
});

it('does not repeat a key that was given in place of its file', async () => {
  const error = await readIdentities([ann.identity]).catch(String);
  expect(error).toBe('AgeError: give the path of an identity file, and not the key itself');
});

it.each([
  'AGE-PLUGIN-YUBIKEY-1QQQ',
  '-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n-----END OPENSSH PRIVATE KEY-----',
  'Public key: age1qqq',
])('finds its key beside %j, in the same file or another', async (other) => {
  const { bytes, fileKey } = await (await parseRecipients([ann.recipient])).newHeader();
  for (const identities of [
    await identitiesIn(`${other}\n${ann.identity}\n`),
    await parseIdentities(new Map(Object.entries({ other, own: ann.identity }))),
  ]) {
    expect(await identities.fileKeyOf(bytes)).toEqual(fileKey);
  }
});
