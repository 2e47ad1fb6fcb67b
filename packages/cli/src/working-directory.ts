/**
 * Keeps relative paths valid in the container image. Its working directory is etcd's, but earlier images stored data relative to the root. The image
 * names both in `KV_WORKING_DIRECTORIES`, and a program moves to the former one if its files are there.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, isAbsolute, resolve } from 'node:path';

type Environment = Readonly<Record<string, string | undefined>>;

export interface WorkingDirectories {
  readonly current: string;
  readonly former: string;
}

/** Returns undefined outside the image, and if the user has chosen another working directory. */
export function workingDirectories(env: Environment): WorkingDirectories | undefined {
  const [current = '', former] = (env['KV_WORKING_DIRECTORIES'] ?? '').split(':');
  return former !== undefined && isSameFile('.', current) ? { current, former } : undefined;
}

function isSameFile(one: string, other: string): boolean {
  if (!existsSync(one) || !existsSync(other)) return false;
  const [a, b] = [statSync(one, { bigint: true }), statSync(other, { bigint: true })];
  return a.dev === b.dev && a.ino === b.ino;
}

const missingSegments = (path: string): number =>
  existsSync(path) || dirname(path) === path ? 0 : 1 + missingSegments(dirname(path));

/**
 * Returns the directory that the relative ones of `paths` refer to, or the problem if they refer to both. A path refers to the directory in
 * which more of it exists, so that a file that is yet to be written goes to the volume that was mounted for it.
 */
export function directoryOf(
  paths: readonly string[],
  { current, former }: WorkingDirectories,
): { readonly directory: string } | { readonly problem: string } {
  let inCurrent: string | undefined;
  let inFormer: string | undefined;
  for (const path of paths.filter((each) => each !== '' && !isAbsolute(each))) {
    const [now, then] = [resolve(current, path), resolve(former, path)];
    if (now === current || isSameFile(now, then)) continue;
    if (existsSync(now) && existsSync(then)) return { problem: `both ${now} and ${then} exist` };
    const difference = missingSegments(now) - missingSegments(then);
    if (difference < 0) inCurrent ??= path;
    if (difference > 0) inFormer ??= path;
  }
  if (inFormer === undefined) return { directory: current };
  if (inCurrent === undefined) return { directory: former };
  return { problem: `${inCurrent} belongs in ${current}, but ${inFormer} in ${former}` };
}

const PATH_FLAG = /(^|-)(file|dir|cert|cacert|identity)$|^(key|dest-key|backup|output|resume)$/;
/** The commands of the tools whose arguments are files. Those of other commands are mostly keys. */
const FILE_COMMAND = /^(snapshot|wal|hashkv|import|list-bucket|iterate-bucket)$/;

/** Finds the paths among the arguments and variables of a tool or proxy. */
export function pathsOfCommand(args: readonly string[], env: Environment): readonly string[] {
  const flags = Object.entries(env)
    .filter(([name]) => name.startsWith('ETCDCTL_'))
    .map(([name, value = '']) => ({
      name: name.slice('ETCDCTL_'.length).toLowerCase().replaceAll('_', '-'),
      value,
    }));
  const words: string[] = [];
  for (let at = 0; at < args.length; at++) {
    const word = args[at] ?? '';
    const [, name, inline] = /^--?([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) words.push(word);
    else if (PATH_FLAG.test(name) || /^(name$|initial-)/.test(name)) {
      flags.push({ name, value: inline ?? args[++at] ?? '' });
    }
  }
  const paths = flags.filter(({ name }) => PATH_FLAG.test(name)).map(({ value }) => value);
  const at = words.findIndex((word) => FILE_COMMAND.test(word));
  if (at < 0) return paths;
  if (words[at + 1] === 'restore' && !flags.some(({ name }) => name === 'data-dir')) {
    paths.push(`${flags.findLast(({ name }) => name === 'name')?.value ?? 'default'}.etcd`);
  }
  const hasSubcommand = words[at] === 'snapshot' || words[at] === 'wal';
  return [...paths, ...words.slice(at + (hasSubcommand ? 2 : 1))];
}

/** Changes to the directory that `paths` refer to. If that is ambiguous, it returns an error message, and the program must not go on. */
export function enterDirectoryOf(
  paths: readonly string[],
  directories: WorkingDirectories,
): string | undefined {
  const found = directoryOf(paths, directories);
  if ('problem' in found) {
    return `relative paths are ambiguous: ${found.problem}. The working directory of this image is ${directories.current}, and that of earlier images was ${directories.former}. Give absolute paths, also for --data-dir`;
  }
  process.chdir(found.directory);
  return undefined;
}

/** Calls {@link enterDirectoryOf} for the command line of this process, which is a tool or a proxy. */
export function enterDirectoryOfCommand(): string | undefined {
  const { argv, env } = process;
  const directories = workingDirectories(env);
  return directories && enterDirectoryOf(pathsOfCommand(argv.slice(2), env), directories);
}
