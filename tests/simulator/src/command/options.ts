/** The words after `npm run sim --`, read into one value. */
import {
  defects,
  damageKinds,
  faultKinds,
  findDefect,
  followingDefects,
  foundingDefects,
  quotaDefects,
  retryDefects,
  type Defect,
  type DamageKind,
  type FaultKind,
} from '../index.js';
import { Command, InvalidArgumentError, Option } from 'commander';
import { lifecycleDefects } from '../lifecycle/defects.js';
import { SIMULATED_ENGINES, type SimulatedEngine } from './engine-stores.js';
import { outcomeDefects } from './outcome-defects.js';
import { stallDefects } from './stalls.js';

const FAULTS: readonly (FaultKind | DamageKind)[] = [...faultKinds, ...damageKinds];

/** The flags that choose a simulator, or a mode of the cluster simulator. */
export const MODES = [
  'raft',
  'lifecycle',
  'retries',
  'quotas',
  'outcomes',
  'following',
  'founding',
  'autopilot',
  'sickness',
  'stalls',
  'priorities',
] as const;

/** The command that runs one seed with these arguments. */
export function commandFor(args: readonly string[], seed: number): string {
  return ['npm run sim --', ...args, `--seed=${seed}`].join(' ');
}

export interface Options {
  /** The first seed; absent: a random one. */
  readonly seed?: number;
  readonly count?: number;
  readonly minutes?: number;
  /** Runs all simulators, in `jobs` processes. */
  readonly search?: true;
  readonly jobs?: number;
  /** Runs the simulator of `@kv/raft` instead of the cluster simulator. */
  readonly raft?: true;
  /** Runs the lifecycle simulation instead of the cluster simulator. */
  readonly lifecycle?: true;
  /** Runs the retry simulation instead of the cluster simulator. */
  readonly retries?: true;
  /** Runs the quota simulation instead of the cluster simulator. */
  readonly quotas?: true;
  /** Runs the outcome simulation instead of the cluster simulator. */
  readonly outcomes?: true;
  /** Runs the following simulation instead of the cluster simulator. */
  readonly following?: true;
  /** Runs the founding simulation instead of the cluster simulator. */
  readonly founding?: true;
  /** Runs the members with `--autopilot`, damages their disks often, and adds the careless operator. */
  readonly autopilot?: true;
  /** Makes members sick, and checks that the cluster stays available. */
  readonly sickness?: true;
  /** Runs the search for stalls and leaks of the client instead of the cluster simulator. */
  readonly stalls?: true;
  /** Gives the members random leader priorities. */
  readonly priorities?: true;
  /** A defect of the simulation that is run. */
  readonly defect?: Pick<Defect, 'name'>;
  /** Runs healthy members under the faults or steps that catch this defect. */
  readonly profile?: Pick<Defect, 'name'>;
  /** Mean milliseconds between two faults of a kind, in every seed. */
  readonly fault?: ReadonlyMap<FaultKind | DamageKind, number>;
  /** What members keep their stores on, one after the other; absent: the backend in memory. */
  readonly engine?: readonly SimulatedEngine[];
  /** Goes on after a seed that fails. */
  readonly all?: true;
  readonly verbose?: true;
}

const namesOf = (all: readonly Pick<Defect, 'name'>[]): string =>
  all.map(({ name }) => name).join(', ');

const EXIT_CODES_HELP = `
Exit codes: 0 all is well, 1 correctness, 2 liveness, 3 crash, 64 usage, 130 interrupted search.

Faults:  ${FAULTS.join(', ')}
Defects: ${namesOf(defects)}
Defects with --lifecycle: ${namesOf(lifecycleDefects)}
Defects with --retries: ${namesOf(retryDefects)}
Defects with --following: ${namesOf(followingDefects)}
Defects with --founding: ${namesOf(foundingDefects)}
Defects with --quotas: ${namesOf(quotaDefects)}
Defects with --outcomes: ${namesOf(outcomeDefects)}
Defects with --stalls: ${namesOf(stallDefects)}`;

/** Its `parse` ends the process for `--help` and for mistakes, unless `exitOverride` says otherwise. */
export function simulatorCommand(): Command {
  return new Command('npm run sim --')
    .description(
      'Simulates whole clusters with faults, one for each seed, and checks every promise.',
    )
    .option(
      '--seed <number>',
      'first seed, which decides everything; without it a random one',
      seedOf,
    )
    .option(
      '--count <number>',
      'how many seeds; default 1, or with --minutes as many as fit',
      countOf,
    )
    .option('--minutes <number>', 'begins no further seed after so long', minutesOf)
    .addOption(
      new Option(
        '--search',
        'runs all simulators on all cores, by default for 10 minutes, and goes on after a failure',
      ).conflicts([...MODES, 'defect', 'profile', 'fault', 'engine', 'verbose']),
    )
    .option('--jobs <number>', 'how many processes search; default one for each core', jobsOf)
    .option('--defect <name>', 'puts a bug in on purpose', defectOf)
    .addOption(
      new Option('--profile <defect>', 'uses the faults that catch this defect, without the defect')
        .argParser(defectOf)
        .conflicts(['defect', ...MODES.filter((mode) => mode !== 'lifecycle')]),
    )
    .option(
      '--fault <kind=ms>',
      'gives every seed this fault, so often on average; repeatable',
      faultOf,
    )
    .option(
      '--engine <names>',
      `storage engines for one member after the other: ${SIMULATED_ENGINES.join(',')}`,
      enginesOf,
    )
    .addOption(
      new Option(
        '--lifecycle',
        'simulates backups, restores and migrations on real files instead',
      ).conflicts(['fault', 'engine']),
    )
    .addOption(
      new Option(
        '--retries',
        'simulates clients that retry writes with idempotency keys instead',
      ).conflicts(['fault', 'engine', 'lifecycle']),
    )
    .addOption(
      new Option(
        '--outcomes',
        'compares the errors of the client library with the log, and repeats lock requests, instead',
      ).conflicts(['fault', 'engine', 'lifecycle', 'retries']),
    )
    .addOption(
      new Option(
        '--autopilot',
        'damages disks often, lets the clusters repair themselves, and adds a careless operator',
      ).conflicts(['engine', 'lifecycle', 'retries', 'outcomes']),
    )
    .addOption(
      new Option(
        '--following',
        'simulates a member that follows another cluster instead',
      ).conflicts(['fault', 'engine', 'lifecycle', 'retries', 'outcomes', 'autopilot']),
    )
    .addOption(
      new Option('--quotas', 'simulates tenants with quotas by prefix instead').conflicts([
        'fault',
        'engine',
        'lifecycle',
        'retries',
        'outcomes',
        'autopilot',
        'following',
      ]),
    )
    .addOption(
      new Option(
        '--sickness',
        'stalls disks and breaks links, and checks that the cluster stays available',
      ).conflicts(['lifecycle', 'retries', 'outcomes', 'autopilot', 'following', 'quotas']),
    )
    .addOption(
      new Option(
        '--founding',
        'simulates members with default flags that return empty, are forced or are restored, instead',
      ).conflicts([...MODES.filter((mode) => mode !== 'founding'), 'fault', 'engine']),
    )
    .addOption(
      new Option(
        '--stalls',
        'breaks a minority for good, and checks that no caller of the client library stalls, instead',
      ).conflicts([...MODES.filter((mode) => mode !== 'stalls'), 'fault', 'engine']),
    )
    .addOption(
      new Option(
        '--priorities',
        'gives the members random leader priorities, and checks that the leadership comes to rest',
      ).conflicts(['lifecycle', 'retries', 'outcomes', 'following', 'quotas']),
    )
    .addOption(
      new Option('--raft', 'simulates Raft alone instead').conflicts([
        ...MODES.filter((mode) => mode !== 'raft'),
        'defect',
        'fault',
        'engine',
      ]),
    )
    .option('--all', 'goes on after a seed that fails')
    .option('--verbose', 'prints what happens, line by line')
    .addHelpText('after', EXIT_CODES_HELP)
    .action((options: Options, command: Command) => {
      if (options.jobs !== undefined && !options.search)
        command.error('error: --jobs needs --search');
      const defect = options.defect ?? options.profile;
      if (defect === undefined) return;
      for (const [mode, own] of [
        ['lifecycle', lifecycleDefects],
        ['retries', retryDefects],
        ['quotas', quotaDefects],
        ['outcomes', outcomeDefects],
        ['following', followingDefects],
        ['founding', foundingDefects],
        ['stalls', stallDefects],
      ] as const) {
        const isOwn = own.some((each) => each === defect);
        if (isOwn === (options[mode] === true)) continue;
        const problem = isOwn ? 'needs' : 'cannot be used with';
        command.error(`error: the defect ${defect.name} ${problem} --${mode}`);
      }
    });
}

function seedOf(text: string): number {
  const seed = numberOf(text);
  if (!Number.isSafeInteger(seed)) throw new InvalidArgumentError('It is not a whole number.');
  return seed;
}

function countOf(text: string): number {
  const count = numberOf(text);
  if (count === Infinity || (Number.isSafeInteger(count) && count >= 0)) return count;
  throw new InvalidArgumentError('It is not a whole number from 0.');
}

function jobsOf(text: string): number {
  const jobs = numberOf(text);
  if (Number.isSafeInteger(jobs) && jobs >= 1) return jobs;
  throw new InvalidArgumentError('It is not a whole number from 1.');
}

function minutesOf(text: string): number {
  const minutes = numberOf(text);
  if (minutes >= 0) return minutes;
  throw new InvalidArgumentError('It is not a number from 0.');
}

/** An empty text is no number, whatever JavaScript says. */
function numberOf(text: string): number {
  return text.trim() === '' ? NaN : Number(text);
}

function defectOf(name: string): Pick<Defect, 'name'> {
  const others = [
    ...lifecycleDefects,
    ...retryDefects,
    ...quotaDefects,
    ...outcomeDefects,
    ...followingDefects,
    ...foundingDefects,
    ...stallDefects,
  ];
  const defect = findDefect(name) ?? others.find((each) => each.name === name);
  if (defect !== undefined) return defect;
  const known = namesOf([...defects, ...others]);
  throw new InvalidArgumentError(`There is no such defect; there are ${known}.`);
}

function enginesOf(text: string): readonly SimulatedEngine[] {
  return text.split(',').map((name) => {
    const engine = SIMULATED_ENGINES.find((known) => known === name);
    if (engine !== undefined) return engine;
    throw new InvalidArgumentError(`There are ${SIMULATED_ENGINES.join(', ')}.`);
  });
}

/** `churn=500` */
function faultOf(
  text: string,
  before: ReadonlyMap<FaultKind | DamageKind, number> = new Map(),
): ReadonlyMap<FaultKind | DamageKind, number> {
  const [name, everyMs] = text.split('=');
  const kind = FAULTS.find((known) => known === name);
  if (kind !== undefined && Number(everyMs) > 0) return new Map(before).set(kind, Number(everyMs));
  const known = FAULTS.join(', ');
  throw new InvalidArgumentError(`There are ${known}, each as in churn=500.`);
}
