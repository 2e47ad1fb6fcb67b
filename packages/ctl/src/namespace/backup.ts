/** Reads the past of a namespace from a backup. The code that reads backups is in a package above this one, so this runs kvutl. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { readExport } from '../changes/export-format.js';
import { parseLine, readBytes } from '../changes/json-lines.js';
import { objectOf, Refusal, type KubeObject, type State } from './objects.js';
import { belongsTo, SYSTEM_NAMESPACE_PATH } from './paths.js';

/** Where kvutl is, seen from this file: in the archive, the image or an npm install, and in the workspace. */
const KVUTL_PLACES = ['../../../etcdutl/dist/main.js', '../../../../apps/etcdutl/dist/main.js'];

/** Prefers the kvutl of this installation, which need not be on the PATH and has the same version. */
function kvutlCommand(): readonly [program: string, ...args: string[]] {
  const main = KVUTL_PLACES.map((place) => fileURLToPath(new URL(place, import.meta.url))).find(
    existsSync,
  );
  if (main === undefined) return ['kvutl'];
  return [
    process.execPath,
    ...process.execArgv.filter((flag) => flag === '--disable-sigusr1'),
    main,
  ];
}

export interface BackupRequest {
  readonly namespace: string;
  /** The API server's prefix, with its final slash. */
  readonly prefix: string;
  /** A folder, URL or file. */
  readonly place: string;
  /** Further flags of `kvutl snapshot dump`. */
  readonly flags: readonly string[];
  /** Receives what kvutl writes to its standard error. */
  readonly log: (bytes: string) => void;
}

export async function readBackup(request: BackupRequest): Promise<State> {
  const { namespace, prefix, place, flags, log } = request;
  const [program, ...first] = kvutlCommand();
  const args = [...first, 'snapshot', 'dump', `--prefix=${prefix}`, ...flags, '--', place];
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  child.stderr.setEncoding('latin1').on('data', log);
  const failure = new Promise<string | undefined>((resolve) => {
    child.on('error', (error) => {
      resolve(`--backup needs kvutl, which could not be started: ${error.message}`);
    });
    child.on('close', (code) => {
      resolve(code === 0 ? undefined : '`kvutl snapshot dump` could not read the backup');
    });
  });
  // The dump has the whole cluster, so the other namespaces are dropped as they arrive.
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stdout.setEncoding('latin1') })) {
    if (isWanted(line, prefix, namespace)) lines.push(line);
  }
  const message = await failure;
  if (message !== undefined) throw new Refusal(message);
  const past = new Map<string, KubeObject>();
  for (const [key, { value }] of readExport(lines)) {
    const object = objectOf(key.slice(prefix.length), value, 0n);
    if (object !== undefined) past.set(object.path, object);
  }
  return past;
}

/** Keeps every line that is no key too, so that `readExport` notices a dump that was cut off. */
function isWanted(line: string, prefix: string, namespace: string): boolean {
  let path: string;
  try {
    path = readBytes(parseLine(line), 'key').slice(prefix.length);
  } catch {
    return true;
  }
  return path === SYSTEM_NAMESPACE_PATH || belongsTo(path, namespace);
}
