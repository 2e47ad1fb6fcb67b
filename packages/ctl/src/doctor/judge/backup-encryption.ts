/** Checks that an encrypted backup stays encrypted whichever member leads, and that no plain files remain in it. */
import { hasProblem } from './backup-problems.js';
import type { Responder } from './cluster.js';
import type { Backup } from './facts.js';
import type { Notes } from './finding.js';

/** A member that has `--backup-dir`. */
export type Keeper = Responder & { readonly backup: Backup };

export const encrypts = ({ backup }: Keeper): boolean =>
  backup.encryption?.recipients !== undefined;

/** Whether this leader writes nothing, because it has no recipients. */
export const refusesPlaintext = ({ backup }: Keeper): boolean => hasProblem(backup, 'no-recipient');

export const SET_RECIPIENTS =
  'Restart the members, one at a time, with the same --backup-recipient.';

export function checkEncryption(keepers: readonly Keeper[], notes: Notes): void {
  const encrypting = keepers.filter(encrypts);
  const witness = encrypting.find(({ backup }) => backup.isWriter) ?? encrypting[0];
  if (witness === undefined) return;

  if (new Set(keepers.map(({ backup }) => backup.encryption?.recipients)).size > 1) {
    notes.find({
      id: 'backup-recipients-differ',
      summary:
        'The members have different recipients, so the key that opens the backup depends on the leader.',
      evidence: keepers.map(({ label, backup: { encryption } }) =>
        encryption?.recipients === undefined
          ? `${label} has no --backup-recipient`
          : `${label} has the recipients with the id ${encryption.recipients}`,
      ),
      advice: SET_RECIPIENTS,
    });
  }
  const { target, encryption } = witness.backup;
  const plainFiles = encryption?.plainFiles ?? 0;
  if (plainFiles === 0) return;
  notes.find({
    id: 'backup-plain-files',
    summary: `The backup in ${target} still has files that are not encrypted.`,
    evidence: [`${plainFiles} of its full backups and log files can be read without a key`],
    advice:
      'Run `kvutl snapshot list` to see which history has them. Those of the current history expire as new full backups are written, and those of other histories never do.',
  });
}
