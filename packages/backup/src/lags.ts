/**
 * The periods in which a member that follows another cluster lagged behind it. Time marks say when entries arrived at the member, so in
 * such a period they say nothing about the source. One note records each beginning of a lag, and another its end. A lag that still
 * lasts therefore needs no further file, and stays known after a crash.
 */
import { isoTime } from './describe.js';
import { BackupError } from './errors.js';
import type { LagNote } from './file-name.js';

/** Throws BackupError `missing` if the member lagged at this time. `notes` are sorted by index. */
export function assertNoLagAt(notes: readonly LagNote[], timeMs: number): void {
  for (const [n, note] of notes.entries()) {
    if (note.kind !== 'lagging' || timeMs < note.timeMs) continue;
    let at = n;
    while (notes[at]?.kind === 'lagging') at += 1;
    const end = notes[at];
    if (end !== undefined && end.timeMs <= timeMs) continue;
    const period = `from ${isoTime(note.timeMs)} ${end === undefined ? 'on' : `to ${isoTime(end.timeMs)}`}`;
    throw new BackupError(
      'missing',
      `the backup cannot tell what the source held at ${isoTime(timeMs)}: the follower that wrote it lagged ${period}. ` +
        'Give --at a revision, or another time',
    );
  }
}
