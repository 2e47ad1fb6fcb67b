/**
 * The data formats of the in-memory backend. As in a real database, the table of revision times exists only from format
 * 2 on.
 */
import { invariant } from '@kv/wire';
import type { BackendFormats, RevisionTime } from '../backend/format-port.js';
import { revisionTimesFormat } from '../formats/formats.js';
import type { MemoryChange, MemoryContents } from './memory-contents.js';

/** The access to the in-memory backend's contents that its data formats need. */
export interface MemoryAccess {
  contents(): MemoryContents;
  /** Called before each read that would reach the disk in a real backend, so that a fault can be injected. */
  beforeRead(): void;
  change(change: MemoryChange): void;
}

export function memoryFormats(newest: number, access: MemoryAccess): BackendFormats {
  const times = (): RevisionTime[] => {
    access.beforeRead();
    const { format } = access.contents();
    invariant(format >= revisionTimesFormat, 'there is a table of revision times', { format });
    return access.contents().revisionTimes();
  };
  return {
    newest,
    get current() {
      return access.contents().format;
    },
    raise(to) {
      const { format } = access.contents();
      invariant(to > format && to <= newest, 'a data format rises to a known one', { to, format });
      access.change({ type: 'format', format: to });
    },
    writeTime(row) {
      times();
      access.change({ type: 'time', timeMs: row.timeMs, row });
    },
    findTime: (timeMs) => times().findLast((row) => row.timeMs <= timeMs),
    scanTimes(after, countMax) {
      const rows = times().filter((row) => row.timeMs > after);
      return rows.slice(0, countMax);
    },
    deleteTimes(first, last) {
      for (const { timeMs } of times()) {
        if (timeMs < first || timeMs > last) continue;
        access.change({ type: 'time', timeMs, row: undefined });
      }
    },
  };
}
