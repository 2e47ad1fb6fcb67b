/** Runs the real kvutl and the real takeover in this process, interrupts them, and checks what every refusal must satisfy. */
import { errorOf } from '@kv/base';
import { takeOver as takeOverMember, type MemberConfig } from '@kv/member';
import { SimulatedKill, withStepHook } from '@kv/mvcc/offline';
import { run } from '@kv/etcdutl';
import { demand } from '../violation.js';
import type { CommandResult, RunKvutl, TakeOver } from '../world/defect.js';
import { changesSince, dumpStore, readTree, trimLogSegments } from '../world/disk.js';
import type { World } from '../world/world.js';

/** An offline operation has 20 to 60 steps. */
const STEPS_MAX = 45;

const STORE_FILES = /^member\/snap\/db(-wal$|\/|$)/;

function noInput(): never {
  throw new Error('the command must not read standard input');
}

const runKvutl: RunKvutl = async (args) => {
  let stdout = '';
  let stderr = '';
  const code = await run(args, {
    stdout: (bytes) =>
      (stdout += typeof bytes === 'string' ? bytes : Buffer.from(bytes).toString()),
    stderr: (bytes) => (stderr += bytes),
    readAll: noInput,
    readLine: noInput,
    readSecret: noInput,
    lines: noInput,
    onStop: () => undefined,
    drawsProgress: false,
  });
  return { code, stdout, stderr };
};

const runTakeover: TakeOver = async (config) => {
  try {
    await takeOverMember(config);
    return { code: 0, stdout: '', stderr: '' };
  } catch (error) {
    return { code: 1, stdout: '', stderr: `Error: ${errorOf(error).message}\n` };
  }
};

function report(world: World, command: string, result: CommandResult): CommandResult {
  world.log(`  ${command}: exit code ${result.code}`);
  const isTelling = (line: string): boolean => line !== '' && !/\tinfo\t(?!.*chose)/.test(line);
  for (const line of result.stderr.split('\n').filter(isTelling)) world.comment(`    ${line}`);
  return result;
}

export async function kvutl(world: World, ...args: readonly string[]): Promise<CommandResult> {
  const result = await (world.defect?.kvutl?.(runKvutl) ?? runKvutl)(args);
  const shown = args.filter((argument) => !argument.startsWith('--initial-'));
  return report(world, `kvutl ${shown.join(' ')}`, result);
}

export async function takeOver(world: World, config: MemberConfig): Promise<CommandResult> {
  const result = await (world.defect?.takeOver?.(runTakeover) ?? runTakeover)(config);
  return report(world, `take over ${config.dataDir} ${config.walDir}`, result);
}

/** A refusal must name its cause. A crash of the command, such as a TypeError, does not. */
export function demandCause({ stderr }: CommandResult, cause: RegExp): void {
  const message = stderr.slice(stderr.indexOf('Error: '));
  const isNamed = message.startsWith('Error: ') && cause.test(message);
  demand(isNamed, 'output', `the refusal does not match ${String(cause)}: ${message}`);
}

/** Runs a command, and checks that it changes no file below these directories. */
export async function leavingAlone<T>(
  directories: readonly string[],
  command: () => Promise<T>,
): Promise<T> {
  const demandUnchanged = watchFiles(directories);
  const result = await command();
  demandUnchanged();
  return result;
}

/** Returns a check that no file below these directories has changed since this call. */
export function watchFiles(directories: readonly string[], except?: RegExp): () => void {
  const trees = directories.map((directory) => ({ directory, before: readTree(directory) }));
  return () => {
    for (const { directory, before } of trees) {
      const changes = changesSince(before, directory).filter((name) => except?.test(name) !== true);
      demand(changes.length === 0, 'side-effect', `changed in ${directory}: ${changes.join(', ')}`);
    }
  };
}

/** One of the four operations that build a result beside its place and then commit it. */
export interface OfflineOperation {
  readonly name: string;
  /** The directories that it may change once it commits. */
  readonly changes: readonly string[];
  /** The data directory whose store it opens in place. Any engine rewrites some of its files then, so only the contents must stay. */
  readonly opensStoreIn?: string;
  readonly run: () => Promise<CommandResult>;
}

/** Returns a check that the operation has changed nothing since this call. */
async function watchOperation(
  world: World,
  { changes, opensStoreIn }: OfflineOperation,
): Promise<() => Promise<void>> {
  const demandSameFiles = watchFiles(changes, opensStoreIn === undefined ? undefined : STORE_FILES);
  const dump = async (): Promise<string> =>
    opensStoreIn === undefined ? '' : dumpStore(opensStoreIn, world.newPath('dump'));
  const before = await dump();
  return async () => {
    demandSameFiles();
    demand((await dump()) === before, 'side-effect', 'the contents of the store have changed');
  };
}

/** Runs the operation once, and calls `onStep` before each of its steps. */
async function attempt(
  { changes, run }: OfflineOperation,
  onStep: (call: string) => void = () => undefined,
): Promise<CommandResult> {
  const result = await withStepHook(({ call, path }) => {
    if (call === 'verify') trimLogSegments(path);
    onStep(call);
  }, run);
  for (const directory of changes) trimLogSegments(directory);
  return result;
}

/**
 * Runs the operation, and in some cases first a run that is killed or hits an I/O error at a random step. A refusal, and an error before
 * the first rename, must leave everything as it was. After any interruption, the same command must be able to finish.
 */
export async function runOffline(
  world: World,
  operation: OfflineOperation,
): Promise<CommandResult> {
  const { chance, counts } = world;
  const demandUnchanged = await watchOperation(world, operation);
  const stepsBefore = chance.happens(0.3) ? chance.below(STEPS_MAX) : Infinity;
  const isKill = chance.happens(0.5);
  const calls: string[] = [];
  const first = await attempt(operation, (call) => {
    if (calls.push(call) !== stepsBefore + 1) return;
    world.log(`  ${isKill ? 'kill' : 'fail'} the next command at step ${stepsBefore}, ${call}`);
    if (isKill) throw new SimulatedKill('killed');
    throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
  });
  const failedCall = calls[stepsBefore];
  if (failedCall === undefined || first.code === 0) {
    if (first.code !== 0) await demandUnchanged();
    counts.count(operation.name, first.code === 0 ? 'succeeded' : 'refused');
    return first;
  }
  counts.count(operation.name, 'interrupted');
  const mayHaveCommitted = calls.slice(0, stepsBefore).includes('rename');
  // A command cannot clean up if cleaning up is what fails.
  if (!isKill && !mayHaveCommitted && failedCall !== 'remove') await demandUnchanged();
  const second = await attempt(operation);
  // A run that was interrupted after it had removed its last trace leaves nothing to finish. The caller checks its result.
  const wasComplete = mayHaveCommitted && second.stderr.includes('not empty');
  // Only the first run may have logged what it chose.
  const logged = first.stderr.replace(/^Error: [^]*/m, '');
  return { ...second, code: wasComplete ? 0 : second.code, stderr: logged + second.stderr };
}
