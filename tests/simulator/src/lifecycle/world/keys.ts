/** The keys of a seed's backup. Every second seed encrypts, and half of those begin with a plain backup and turn encryption on later. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKeyPair, parseRecipients, type Recipients } from '@kv/age';

/** Every value of a seed that encrypts begins with this. It is too long to occur in ciphertext by chance. */
export const SECRET = 'planted-secret-';

const pairs = [await newKeyPair(), await newKeyPair(), await newKeyPair()] as const;
const [first, second, stranger] = pairs;
const CHOICES: readonly Recipients[] = [
  await parseRecipients([first.recipient]),
  await parseRecipients([second.recipient]),
  await parseRecipients([first.recipient, second.recipient]),
];

export class Keys {
  /** Whether this seed encrypts at all. It follows from the seed's number, so that the other seeds draw the same chances without it. */
  readonly areUsed: boolean;
  /** A file with the keys of all recipients, and one with a key that opens nothing. */
  readonly identityFile: string;
  readonly strangerFile: string;
  #choice: number | undefined;

  constructor(seed: number, folder: string) {
    this.areUsed = seed % 2 === 0;
    this.#choice = seed % 4 === 2 ? 0 : undefined;
    this.identityFile = join(folder, 'identity');
    this.strangerFile = join(folder, 'stranger');
    writeFileSync(this.identityFile, `${first.identity}\n${second.identity}\n`);
    writeFileSync(this.strangerFile, `${stranger.identity}\n`);
  }

  /** The recipients that a member gets when it starts now. */
  get recipients(): Recipients | undefined {
    return this.#choice === undefined ? undefined : CHOICES[this.#choice];
  }

  /** The flags with which kvutl can read the whole backup. */
  get flags(): readonly string[] {
    return this.recipients === undefined ? [] : [`--identity=${this.identityFile}`];
  }

  change(): void {
    this.#choice = ((this.#choice ?? -1) + 1) % CHOICES.length;
  }
}
