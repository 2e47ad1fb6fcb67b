/** Keeps the revocations that `kvutl cluster` has installed beside the backup, so that a restore with an older folder cannot undo them. */
import { basename } from 'node:path';
import { writeRevocations } from '@kv/backup';
import { errorOf, hexOf, silentLogger, systemClock, type Clock, type Logger } from '@kv/base';
import { ReloadedFiles } from '../tls/reloaded-files.js';
import { loadRevocations } from '../tls/tls-files.js';
import type { Running } from './stages/open.js';

/** A revocation needs no restart. It should reach the target no later than the writes that follow it. */
export const CHECK_MS = 1000;
export const RETRY_MS = 60_000;

export interface RecordParts {
  /** The serial numbers that are revoked now. Returns the same array while they do not change. */
  readonly revoked: () => readonly string[];
  readonly write: (serials: readonly string[]) => Promise<void>;
  readonly clock: Pick<Clock, 'after'>;
  readonly logger: Logger;
}

/** Writes the list whenever it has changed, until `signal` aborts. */
export function keepRecorded(
  { revoked, write, clock, logger }: RecordParts,
  signal: AbortSignal,
): void {
  let recorded: readonly string[] = [];
  let isFailing = false;
  let timer: { cancel(): void } | undefined;
  const check = async (): Promise<void> => {
    try {
      const serials = revoked();
      if (serials !== recorded && serials.length > 0) await write(serials);
      [recorded, isFailing] = [serials, false];
    } catch (error) {
      if (!isFailing && !signal.aborted) {
        logger.log('warn', 'cannot yet record the revoked certificates in the backup', {
          error: errorOf(error).message,
        });
      }
      isFailing = true;
    }
    if (!signal.aborted) timer = clock.after(isFailing ? RETRY_MS : CHECK_MS, () => void check());
  };
  signal.addEventListener('abort', () => timer?.cancel());
  void check();
}

/** A list that is the operator's own does not come from the cluster's folder, so no copy of that folder can take it back. */
export function recordRevocations({ options, member, backup, closing }: Running): void {
  const { dataLabel, daemon, logger } = options;
  const path = daemon.peerTls.crlFile;
  if (!dataLabel || backup === undefined || basename(path) !== 'revoked.crl') return;
  const { signal } = closing;
  let file: ReloadedFiles<readonly string[]> | undefined;
  const load = (): string[] => loadRevocations(path).flatMap(({ serials }) => [...serials]);
  const revoked = (): readonly string[] => {
    // The listeners log what is wrong with this file, and when it changes.
    file ??= new ReloadedFiles({ 'crl-file': path }, load, silentLogger);
    file.refresh();
    return file.value;
  };
  const write = (serials: readonly string[]): Promise<void> =>
    writeRevocations(backup.target, hexOf(member.view().memberId), serials, signal);
  keepRecorded({ revoked, write, clock: systemClock, logger }, signal);
}
