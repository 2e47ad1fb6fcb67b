/**
 * `snapshot save`: saves a snapshot of one member's store. The file gets its final name only when it is complete and
 * synced, whereas a pipe is written in place. With `--recipient`, no plain text reaches the disk.
 */
import { dirname } from 'node:path';
import type { Encrypter } from '@kv/age';
import { OwnFile, syncDirectoryNow, systemCode } from '@kv/base/files';
import { withSignalListener } from '@kv/base/signals';
import { fromText, toBytes, toText, type ByteString } from '@kv/cli';
import { KvError, type RawClient } from '@kv/client/raw';
import { maintenanceService } from '@kv/proto/maintenance';
import { rawErrorText } from '../connect/error-text.js';
import type { Configuration } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { badArgs, ExitCode, ExitError } from '../exit.js';
import { errnoText } from '../go/errno.js';
import { logLine, OutputClosed, type Io } from '../io.js';
import { Progress } from '../print/progress.js';
import { humanBytes } from '../print/rows.js';
import { Stopwatch, explicitTimeoutMs, limit, oneArgument } from './shared/calls.js';
import { isStandardOutput, isWrittenInPlace, withoutStandardOutput } from './snapshot-pipe.js';
import { acceptsStaleSnapshot, requireCurrent } from './snapshot-quorum.js';

const fs = process.getBuiltinModule('node:fs');

/** The server appends a digest to a database whose size is a multiple of `SECTOR_BYTES`. */
export const SECTOR_BYTES = 512;
export const DIGEST_BYTES = 32;
/**
 * The file is synced after this many bytes. One large sync at the end would delay the syncs of a member that uses the
 * same disk.
 */
const UNSYNCED_BYTES_MAX = 4 * 1024 * 1024;
const PRIVATE_MODE = 0o600;
const SILENCE_MS = 8000;
const SILENCE_HINT =
  'Hint: The member has sent no data yet, and `kvctl doctor` shows whether something is wrong. A member sends two snapshots at a time, and further ones wait. If its disk has stalled, use another member. If it was restarted without a quorum, it serves no snapshot: start the other members, or follow "Recover from a lost quorum" in the manual.\n';

/** What limits and observes the wait for the member. */
interface Wait {
  readonly signal: AbortSignal;
  readonly onData: () => void;
}

export async function save(context: CommandContext): Promise<ExitCode> {
  const path = oneArgument(context.args, 'snapshot save expects one argument <filename>');
  const acceptsStale = acceptsStaleSnapshot(context);
  const isInPlace = isWrittenInPlace(path, context.io);
  // Under any name, a pipe may be standard output.
  const messages = isInPlace ? withoutStandardOutput(context.io) : context.io;
  const encrypter = await encrypterOf(context);
  if (encrypter === undefined && path.endsWith('.age')) {
    throw badArgs(
      `${path} has the name of an encrypted file, but --recipient is not given\nHint: Add --recipient, or choose a name without .age for a plain snapshot.`,
    );
  }
  const configuration = await context.configure({ needsOneMember: true, io: messages });
  const timeoutMs = explicitTimeoutMs(context.flags, configuration.config);
  const { dialTimeoutMs } = configuration.config;
  const timeout = limit(timeoutMs);
  const silence = setTimeout(() => {
    context.io.stderr(SILENCE_HINT);
  }, SILENCE_MS);
  const wait: Wait = {
    signal: timeout.signal,
    onData: () => {
      clearTimeout(silence);
    },
  };
  try {
    const { io } = context;
    const { client, endpoint } = await connectToOne(configuration);
    const fill: Fill = async (target) => {
      if (!acceptsStale)
        await requireCurrent(io, {
          client,
          endpoint,
          signal: wait.signal,
          timeoutMs,
          dialTimeoutMs,
        });
      return fetch(io, client, endpoint, target, encrypter, wait);
    };
    const version = await (isInPlace ? saveInPlace : saveToFile)(io, path, fill);
    messages.stdout(
      path === '-' ? 'Snapshot written to standard output\n' : `Snapshot saved at ${path}\n`,
    );
    if (version !== '') messages.stdout(`Server version ${version}\n`);
    return ExitCode.success;
  } catch (error) {
    throw interrupted(error);
  } finally {
    clearTimeout(silence);
    timeout.clear();
  }
}

/** An empty `--recipient` is refused, because an unset shell variable must not give a plain snapshot. */
async function encrypterOf({ flags }: CommandContext): Promise<Encrypter | undefined> {
  if (!flags.isSet('recipient')) return undefined;
  // By default the cipher's buffers can make V8 run a full collection every few MiB.
  const { setV8Flag } = await import('@kv/base/v8-flags');
  setV8Flag('external-memory-accounted-in-global-limit', true);
  const age = await import('@kv/age');
  try {
    const recipients = await age.parseRecipients(flags.strings('recipient'));
    return new age.Encrypter(await recipients.newHeader());
  } catch (error) {
    throw error instanceof age.AgeError ? badArgs(`--recipient: ${error.message}`) : error;
  }
}

/** Every failure gets the same exit code, and the error of a stream is printed in full. */
function interrupted(error: unknown): ExitError {
  const text =
    error instanceof KvError
      ? rawErrorText(error)
      : error instanceof ExitError
        ? error.message
        : fromText(String(error));
  return new ExitError(ExitCode.interrupted, text, { cause: error });
}

async function connectToOne({
  config,
  connect,
}: Configuration): Promise<{ readonly client: RawClient; readonly endpoint: ByteString }> {
  const [endpoint, ...others] = config.endpoints;
  if (endpoint === undefined || others.length > 0) {
    throw failure(
      `snapshot must be requested to one selected node, not multiple [${config.endpoints.join(' ')}]`,
    );
  }
  return { client: await connect([endpoint]), endpoint };
}

/** What receives the snapshot. */
interface Target {
  write(bytes: Uint8Array): void;
  sync(): void;
}

/** Writes the snapshot to a target, and returns the server's storage version, which may be empty. */
type Fill = (target: Target) => Promise<ByteString>;

/** Whatever ends this early, the reader gets no hash, so a restore refuses what it has received. */
async function saveInPlace(io: Io, path: ByteString, fill: Fill): Promise<ByteString> {
  if (isStandardOutput(path)) return fill(standardOutput(io));
  // Opening a named pipe waits for its reader.
  log(io, 'opening the pipe or device', { path });
  await using file = await fs.promises.open(fileName(path), 'w').catch((cause: unknown) => {
    throw failure(`could not open ${path} (open ${path}: ${errnoText(cause)})`, cause);
  });
  return await fill(fileTarget(file.fd, path));
}

async function saveToFile(io: Io, path: ByteString, fill: Fill): Promise<ByteString> {
  const partPath = `${path}.part`;
  let own: OwnFile | undefined;
  const discard = (): undefined => {
    own?.removeNow(fileName(partPath));
  };
  return withSignalListener(discard, async () => {
    const fd = attempt(
      () => {
        // A file that is there already would keep its owner and mode.
        if (fs.lstatSync(fileName(partPath), { throwIfNoEntry: false }))
          fs.unlinkSync(fileName(partPath));
        return fs.openSync(fileName(partPath), 'wx', PRIVATE_MODE);
      },
      (reason) => `could not open ${partPath} (open ${partPath}: ${reason})`,
    );
    const file = (own = new OwnFile(fd));
    try {
      log(io, 'created temporary db file', { path: partPath });
      const version = await fill(fileTarget(fd, partPath)).finally(() => {
        file.finish();
        fs.closeSync(fd);
      });
      const isRenamed = await file
        .rename(fileName(partPath), fileName(path))
        .catch((cause: unknown) => {
          // Go first checks whether the target is a folder, and then reports that it exists.
          const reason = errnoText(cause).replace('is a directory', 'file exists');
          throw failure(
            `could not rename ${partPath} to ${path} (rename ${partPath} ${path}: ${reason})`,
            cause,
          );
        });
      if (!isRenamed) {
        throw failure(
          `${partPath} was removed or replaced, probably by another save to ${path}; give each snapshot its own name`,
        );
      }
      syncName(io, path);
      log(io, 'saved', { path });
      return version;
    } finally {
      discard();
    }
  });
}

/** Writes the stream to the target, and syncs it. */
async function fetch(
  io: Io,
  client: RawClient,
  endpoint: ByteString,
  target: Target,
  encrypter: Encrypter | undefined,
  { signal, onData }: Wait,
): Promise<ByteString> {
  const stopwatch = new Stopwatch();
  let version = '';
  let size = 0;
  let syncAt = UNSYNCED_BYTES_MAX;
  using progress = new Progress(io);
  const stream = await client.stream(maintenanceService.snapshot, { signal });
  stream.send({});
  stream.finish();
  log(io, 'fetching snapshot', { endpoint });
  for await (const part of stream) {
    if (size === 0) onData();
    version = part.version === '' ? version : fromText(part.version);
    target.write(encrypter?.update(part.blob) ?? part.blob);
    if (size === 0) progress.begin('saving', part.blob.length + Number(part.remainingBytes));
    size += part.blob.length;
    if (size >= syncAt) {
      target.sync();
      syncAt = size + UNSYNCED_BYTES_MAX;
    }
    progress.add(part.blob.length);
  }
  progress.clear();
  if (size % SECTOR_BYTES !== DIGEST_BYTES) {
    throw failure(`sha256 checksum not found [bytes: ${size}]`);
  }
  if (encrypter !== undefined) target.write(encrypter.final());
  target.sync();
  const fields = {
    endpoint,
    size: humanBytes(BigInt(size)),
    took: stopwatch.elapsed(),
    'etcd-version': version,
  };
  log(io, 'fetched snapshot', fields);
  return version;
}

/** Errors name `path`. Only a regular file can be synced. */
function fileTarget(fd: number, path: ByteString): Target {
  const isFile = fs.fstatSync(fd).isFile();
  return {
    write: (bytes) => {
      attempt(
        () => {
          for (let offset = 0; offset < bytes.length;) offset += fs.writeSync(fd, bytes, offset);
        },
        (reason) => `could not write snapshot: write ${path}: ${reason}`,
      );
    },
    sync: () => {
      attempt(
        () => {
          if (isFile) fs.fsyncSync(fd);
        },
        (reason) => `could not fsync snapshot: sync ${path}: ${reason}`,
      );
    },
  };
}

/** Other commands end without a message when their reader leaves, but here that means a lost backup. */
function standardOutput(io: Io): Target {
  return {
    ...fileTarget(1, '/dev/stdout'),
    write: (bytes) => {
      try {
        io.stdout(bytes);
      } catch (error) {
        const reason = errnoText(error instanceof OutputClosed ? error.cause : error);
        throw failure(`could not write snapshot: write /dev/stdout: ${reason}`, error);
      }
    },
  };
}

/** Without this, a power loss could undo the rename of a snapshot that was reported as saved. */
function syncName(io: Io, path: ByteString): void {
  const folder = dirname(path);
  try {
    syncDirectoryNow(fileName(folder));
  } catch (cause) {
    const message = `${path} is complete, but may not survive a power loss (sync ${folder}: ${errnoText(cause)})`;
    // A user who may write to a folder but not read it cannot sync it, and etcdctl saves there.
    if (systemCode(cause) !== 'EACCES') throw failure(message, cause);
    io.stderr(`Warning: ${message}. Run \`sync\`.\n`);
  }
}

function attempt<T>(work: () => T, explain: (reason: ByteString) => ByteString): T {
  try {
    return work();
  } catch (cause) {
    throw failure(explain(errnoText(cause)), cause);
  }
}

function failure(message: ByteString, cause?: unknown): ExitError {
  return new ExitError(ExitCode.interrupted, message, { cause });
}

function fileName(path: ByteString): Buffer {
  return Buffer.from(toBytes(path));
}

function log(io: Io, message: string, fields: Readonly<Record<string, string>>): void {
  const texts = Object.entries(fields).map(([name, bytes]) => [name, toText(bytes)] as const);
  io.stderr(logLine('info', message, Object.fromEntries(texts)));
}
