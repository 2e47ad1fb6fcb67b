/** The model of the backup folder. It sees each file that a member writes or deletes, and checks that the member had the right to. */
import { demand } from '../violation.js';
import { BackupHistory, type Author, type ModelFile } from './backup-history.js';

/** `CLUSTER/HISTORY/LAST-….db`, `…/LAST-…-FIRST.log`, either with `.age` if it is encrypted, or a marker with another extension. */
const NAME =
  /^[^/]+\/(?<folder>[^/]+)\/(?<index>\d{16})?.*?(?:-(?<from>\d{16}))?\.(?<extension>\w+)(?:\.age)?$/;
/** Markers that describe a history, and do not claim that the entry in their name was backed up in it. */
const NOTES = ['origin', 'contains', 'resumed', 'checked'];

export class BackupModel {
  readonly #histories = new Map<string, BackupHistory>();

  /** The histories that have files in the folder, oldest first. */
  get histories(): readonly BackupHistory[] {
    return [...this.#histories.values()].filter(({ present }) => present.length > 0);
  }

  /** The operator has deleted all files of the history. */
  forget({ id }: BackupHistory): void {
    this.#histories.delete(id);
  }

  written(name: string, author: Author): void {
    const { folder, index = '0', from, extension = '' } = NAME.exec(name)?.groups ?? {};
    const last = NOTES.includes(extension) ? 0 : Number(index);
    demand(folder !== undefined, 'history', `${name} is not in the folder of a history`);
    const id = folder.slice(folder.lastIndexOf('-') + 1);
    const history = this.#histories.get(id) ?? new BackupHistory(id);
    this.#histories.set(id, history);
    const { timeline } = author;
    const foreign = history.present.find((file) => timeline.at(file.last) !== file.point);
    demand(
      foreign === undefined,
      'history',
      `${name} was written by a store that does not descend from ${foreign?.name ?? ''}`,
    );
    demand(!timeline.abandoned.has(id), 'history', `a forced new cluster continued ${name}`);
    const replaced = history.present.find((file) => file.name === name);
    if (replaced !== undefined) replaced.condition = 'expired';
    history.files.push({
      name,
      kind: kindOf(extension),
      first: Number(from ?? last),
      last,
      point: timeline.at(last),
      author,
      condition: 'intact',
    });
  }

  removed(name: string, { timeline }: Author): void {
    const history = this.histories.find(({ present }) => present.some((f) => f.name === name));
    const file = history?.present.find((each) => each.name === name);
    if (history === undefined || file === undefined) return;
    demand(
      history.files.some(({ author }) => author.timeline === timeline),
      'retention',
      `${name} was deleted by a cluster that has never written to history ${history.id}`,
    );
    const { canRestoreNewest, newestEntry } = history;
    file.condition = 'expired';
    // A member cannot know that the full backup that it relies on was damaged a moment ago.
    if (history.wasHarmed || !canRestoreNewest) return;
    demand(
      history.restorableEntries().includes(newestEntry),
      'retention',
      `without ${name}, the newest state of its history cannot be restored`,
    );
  }
}

function kindOf(extension: string): ModelFile['kind'] {
  if (extension === 'db') return 'full';
  return extension === 'log' ? 'log' : 'marker';
}
