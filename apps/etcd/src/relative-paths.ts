/** Reads a member's configuration in the working directory that its relative paths refer to. See `@kv/cli/working-directory`. */
import { join } from 'node:path';
import { enterDirectoryOf, workingDirectories } from '@kv/cli/working-directory';
import { parseConfig, type ParsedConfig } from '@kv/server';
import { readFile } from './files.js';
import { refuseIgnoredDataDir } from './ignored-data-dir.js';

const LOG_STREAMS = ['default', 'stderr', 'stdout', 'systemd/journal'];

/** Finds certificates, keys and password files by the names of their fields, and Unix sockets by their URLs. */
function filesIn(value: unknown, field = ''): readonly string[] {
  if (typeof value === 'string') {
    return field.endsWith('File') ? [value] : (/^unixs?:\/\/(.*)/.exec(value)?.slice(1) ?? []);
  }
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => filesIn(inner, name));
}

function pathsOf({ member, daemon }: Extract<ParsedConfig, { type: 'run' }>): readonly string[] {
  return [
    // A directory with a member outweighs an empty one of the same name.
    `${member.dataDir}/member`,
    member.walDir,
    daemon.backup?.address ?? '',
    daemon.initialState?.restore?.address ?? '',
    daemon.auditLog ?? '',
    ...daemon.logging.outputs.filter((output) => !LOG_STREAMS.includes(output)),
    ...filesIn(daemon),
  ];
}

/**
 * Makes a path absolute if it leads out of the working directory. Its folder outlives an upgrade that deletes that directory, but SQLite and
 * `realpath` could no longer resolve the path. A later `..` is kept, because it may follow a symbolic link.
 */
function anchored(path: string): string {
  const start = /^(\.\.?(\/+|$))+/.exec(path)?.[0] ?? '';
  return start.includes('..') ? join(process.cwd(), start) + path.slice(start.length) : path;
}

type LoadedConfig = ParsedConfig | { readonly type: 'ambiguous'; readonly text: string };

/** Like `parseConfig`, but in the container image it may change the working directory. */
export function loadConfig(args: readonly string[], env: NodeJS.ProcessEnv): LoadedConfig {
  const parsed = parseInDirectory(args, env);
  if (parsed.type !== 'run') return parsed;
  const { member, daemon } = parsed;
  const { backup } = daemon;
  return refuseIgnoredDataDir({
    ...parsed,
    member: { ...member, dataDir: anchored(member.dataDir), walDir: anchored(member.walDir) },
    daemon: {
      ...daemon,
      ...(backup && { backup: { ...backup, address: anchored(backup.address) } }),
    },
  });
}

function parseInDirectory(args: readonly string[], env: NodeJS.ProcessEnv): LoadedConfig {
  const directories = workingDirectories(env);
  if (directories === undefined) return parseConfig(args, env, readFile);
  let configFile = '';
  const parsed = parseConfig(args, env, (path) => {
    configFile = path;
    const error = enterDirectoryOf([path], directories);
    return error === undefined ? readFile(path) : { error };
  });
  if (parsed.type !== 'run') return parsed;
  const text = enterDirectoryOf([...pathsOf(parsed), configFile], directories);
  if (text !== undefined) return { type: 'ambiguous', text };
  if (process.cwd() !== directories.former) return parsed;
  const note = {
    level: 'warn',
    message:
      'using the working directory of earlier images, because relative paths lead to files there',
    fields: { directory: directories.former, hint: 'give absolute paths, also for --data-dir' },
  } as const;
  return { ...parsed, notes: [...parsed.notes, note] };
}
