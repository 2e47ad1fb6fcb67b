/** Encrypts what travels between a workstation and a machine inside ssh. sudo can log that stream, and would keep the keys in it. */
import { decrypt, encrypt, newKeyPair, parseIdentities, parseRecipients } from '@kv/age';

export interface OneTimeKey {
  readonly recipient: string;
  /** Decrypts the lines of `seal`. Only the end of the stream proves that it is complete. */
  open(lines: AsyncIterable<string> | Iterable<string>): AsyncIterable<Uint8Array>;
}

/** The private half never leaves this process's memory. */
export async function newOneTimeKey(): Promise<OneTimeKey> {
  const { identity, recipient } = await newKeyPair();
  const identities = await parseIdentities(new Map([['the one-time key', identity]]));
  async function* decoded(lines: AsyncIterable<string> | Iterable<string>): AsyncGenerator<Buffer> {
    for await (const line of lines) yield Buffer.from(line, 'base64');
  }
  return { recipient, open: (lines) => decrypt(decoded(lines), identities) };
}

/** Yields lines of base64, none of which is empty. */
export async function* seal(
  chunks: AsyncIterable<Uint8Array>,
  recipient: string,
): AsyncGenerator<string> {
  const header = await (await parseRecipients([recipient])).newHeader();
  for await (const piece of encrypt(chunks, header))
    if (piece.length > 0) yield Buffer.from(piece).toString('base64');
}
