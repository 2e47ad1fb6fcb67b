/** The settings for log rotation, and the naming of rotated files. */
import { basename } from 'node:path';

export interface LogRotation {
  /** The maximum size of a log file. A line that would exceed it causes a rotation first. */
  readonly bytesMax: number;
  /** Rotated files that are older than this many days are deleted. With 0, none is deleted because of its age. */
  readonly ageDaysMax: number;
  /** The number of rotated files to keep. With 0, all are kept. */
  readonly backupsMax: number;
  /** Whether the timestamps in file names are in local time instead of UTC. */
  readonly localTime: boolean;
  /** Whether rotated files are compressed with gzip. */
  readonly compress: boolean;
}

/** Returns the name of a rotated file: `dir/etcd.log` becomes `dir/etcd-2030-01-31T12-00-00.000.log`. */
export function backupName(path: string, timeMs: number, localTime: boolean): string {
  const { dir, name, ext } = goParts(path);
  const offsetMs = localTime ? new Date(timeMs).getTimezoneOffset() * 60_000 : 0;
  const time = new Date(timeMs - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
  return `${dir}${name}-${time}${ext}`;
}

/**
 * Splits a path into directory (with its trailing slash), name and extension, as Go does. Unlike Node, Go treats a file
 * named `.log` as having an empty name and an extension.
 */
export function goParts(path: string): {
  readonly dir: string;
  readonly name: string;
  readonly ext: string;
} {
  const base = basename(path);
  const dot = base.lastIndexOf('.');
  const [name, ext] = dot < 0 ? [base, ''] : [base.slice(0, dot), base.slice(dot)];
  return { dir: path.slice(0, path.length - base.length), name, ext };
}

/**
 * Parses the timestamp in a rotated file's name, such as `2030-01-31T12-00-00.000`. Returns undefined if the text is
 * not a valid timestamp.
 */
export function timeOf(text: string): number | undefined {
  const [, day, hours, rest] = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d-\d\d\.\d{3})$/.exec(text) ?? [];
  if (day === undefined || hours === undefined || rest === undefined) return undefined;
  const timeMs = Date.parse(`${day}T${hours}:${rest.replace('-', ':')}Z`);
  return Number.isNaN(timeMs) ? undefined : timeMs;
}
