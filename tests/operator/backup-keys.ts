/** The keys of an encrypted backup, and which recipients each machine is given. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKeyPair } from '@kv/age';
import type { Machine } from './machine.js';
import type { Site } from './site.js';

const [usual, other] = [await newKeyPair(), await newKeyPair()];
export const OTHER_RECIPIENT = `--backup-recipient=${other.recipient}`;
/** The flags of the machines on which the operator has made a mistake. */
export const mistakes = new WeakMap<Machine, readonly string[]>();

export const recipientFlags = (machine: Machine): readonly string[] =>
  mistakes.get(machine) ?? [`--backup-recipient=${usual.recipient}`];

/** Returns the flag with which kvutl reads the backup, or nothing if that is plain. */
export function identityFlag(site: Site): string {
  if (!site.has('encryption')) return '';
  const path = join(site.directory, 'backup-keys.txt');
  writeFileSync(path, `${usual.identity}\n${other.identity}\n`, { mode: 0o600 });
  return `--identity=${path}`;
}
