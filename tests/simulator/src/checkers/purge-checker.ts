/**
 * Checks the guarantee of `feature disable`: once the log says that it is complete, no member can replay or send the
 * feature's entries.
 */
import { ownEntriesInMemory, ownEntriesOnDisk } from '@kv/member/internals';
import type { Machine } from '../machine.js';
import { promised } from '../violation.js';

/** Checks that none of these machines still has an entry that etcd cannot apply, up to and including `index`. */
export function checkPurged(machines: readonly Machine[], index: number): void {
  for (const { name, member, disk, process, diskIsFaulty } of machines) {
    // The disk of a process that has just lost power cannot be read until the machine restarts, and a faulty one may fail the read.
    const isReadable = process?.actor.hasEnded !== true && !diskIsFaulty;
    const places = [
      ['replay', isReadable ? ownEntriesOnDisk(disk) : []],
      ['send', member === undefined || !isReadable ? [] : ownEntriesInMemory(member)],
    ] as const;
    for (const [verb, indexes] of places) {
      const left = indexes.find((each) => each <= index);
      promised(left === undefined, 'state-machine', () => {
        return `${name} can still ${verb} entry ${left ?? 0}, although all logs count as cut at ${index}`;
      });
    }
  }
}
