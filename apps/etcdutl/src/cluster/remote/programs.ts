/** Finds the programs on another machine, and replaces them from an archive. */
import { createHash, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { errorOf } from '@kv/base';
import { failure } from '../../utility.js';
import { ARCHIVE_MARK } from '../installation.js';
import { outputOf, type Connection } from './ssh.js';

const USUAL_KVUTL = '/opt/kv/bin/kvutl';

export const NEEDS_PROGRAMS =
  'Run "kvutl cluster apply" with --archive and the file of this release for Linux, or install its package there';

/** A machine that has let us in, but does not run the first script, counts as lost. */
const FIND_MS_MAX = 60_000;

export interface Archive {
  readonly path: string;
  readonly bytes: number;
  readonly digest: string;
  readonly isCompressed: boolean;
}

export async function readArchive(path: string): Promise<Archive> {
  const hash = createHash('sha256');
  let bytes = 0;
  let head: Buffer | undefined;
  try {
    for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
      head ??= chunk;
      bytes += chunk.length;
      hash.update(chunk);
    }
  } catch (error) {
    throw failure(`--archive: ${errorOf(error).message}`, error);
  }
  const isCompressed = head?.toString('hex', 0, 2) === '1f8b';
  if (!isCompressed && head?.toString('latin1', 257, 262) !== 'ustar')
    throw failure(`${path} is not an archive of a release, such as kv-VERSION-linux-x64.tar.gz`);
  return { path, bytes, digest: hash.digest('hex'), isCompressed };
}

export interface Programs {
  /** Empty if the machine has none. */
  readonly kvutl: string;
  /** The hash of the archive from which `apply` has installed them. */
  readonly digest: string;
  /** The package manager that owns them. */
  readonly manager: string;
  /** Whether /opt/kv is something else than an installation. */
  readonly isOccupied: boolean;
}

/** Returns a function that looks up a line `NAME=VALUE` in the output of a script. */
export const fieldIn =
  (lines: readonly string[]) =>
  (name: string): string =>
    lines.findLast((line) => line.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';

export async function findPrograms(connection: Connection): Promise<Programs> {
  const script = [
    `if [ -x ${USUAL_KVUTL} ]; then echo kvutl=${USUAL_KVUTL}; else echo "kvutl=$(command -v kvutl || true)"; echo "other=$(ls -A /opt/kv 2>/dev/null | head -n 1)"; fi`,
    `echo "digest=$(cat /opt/kv/${ARCHIVE_MARK} 2>/dev/null)"`,
    'echo "manager=$(cat /opt/kv/lib/installed-by 2>/dev/null)"',
  ];
  const field = fieldIn(await outputOf(connection, { script, limitMs: FIND_MS_MAX }));
  return {
    kvutl: field('kvutl'),
    digest: field('digest'),
    manager: field('manager'),
    isOccupied: field('other') !== '',
  };
}

/** Programs that are unpacked beside the installed ones. They make the plan, so that an upgrade is judged by the release that will run. */
export class StagedPrograms {
  readonly #connection: Connection;
  readonly #folder = `/opt/.kv-staged-${randomBytes(6).toString('hex')}`;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  get kvutl(): string {
    return `${this.#folder}/bin/kvutl`;
  }

  async unpack({ path, bytes, digest, isCompressed }: Archive): Promise<void> {
    const script = [
      'umask 022',
      'mkdir -p /opt',
      // An `apply` that was killed has left its folder.
      'find /opt -maxdepth 1 -name ".kv-staged-*" -mmin +720 -exec rm -rf {} +',
      'mkdir "$1"',
      `tar -x${isCompressed ? 'z' : ''}f - -C "$1" --strip-components=1 --no-same-owner`,
      '"$1/bin/kvutl" --help >/dev/null || { echo "the archive has no kvutl that runs on this machine, which is $(uname -sm)" >&2; exit 1; }',
      `printf %s "$2" >"$1/${ARCHIVE_MARK}"`,
    ];
    await outputOf(this.#connection, {
      script,
      args: [this.#folder, digest],
      input: { bytes, chunks: createReadStream(path) },
    }).catch((error: unknown) => {
      const { message } = errorOf(error);
      if (!/^(tar|gzip): /m.test(message)) throw error;
      const advice = /No space|quota exceeded|Wrote only/.test(message)
        ? 'Make room in /opt there'
        : 'Check that the file is complete';
      throw failure(
        `cannot unpack ${path} on ${this.#connection.destination} (${message.split('\n')[0] ?? ''}). ${advice}`,
      );
    });
  }

  /** A running member keeps its old programs until it restarts. The files are durable before they get their name. */
  async activate(): Promise<void> {
    const script = [
      'sync -f "$1"',
      'if [ -e /opt/kv ] || [ -L /opt/kv ]; then rm -rf /opt/kv.previous; mv -T /opt/kv /opt/kv.previous; fi',
      'mv -T "$1" /opt/kv',
      'sync /opt',
    ];
    await outputOf(this.#connection, { script, args: [this.#folder] });
  }

  /** Never rejects: the machine may be what has failed. */
  async discard(): Promise<void> {
    await outputOf(this.#connection, { script: ['rm -rf "$1"'], args: [this.#folder] }).catch(
      () => undefined,
    );
  }
}
