/** The words after `pnpm bench`: read into one value, or into every problem with them. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { FAULTS } from './clients/faults.js';
import { CLIENTS } from './clients/programs.js';
import { ROUTES } from './clients/protocol.js';
import type { Shape } from './shape.js';
import { allShapes, clusterShapes, parseShape } from './shape.js';
import { SCENARIOS } from './sick-member/scenarios.js';

export const SUITE_NAMES = [
  'durability',
  'shapes',
  'new-shapes',
  'start',
  'ready',
  'idle',
  'wear',
  'requests',
  'access',
  'tool',
  'disturbance',
  'fairness',
  'watchers',
  'store',
  'snapshot',
  'large-values',
  'kubernetes',
  'restart',
  'control-plane',
  'zookeeper',
  'queue',
  'sick-member',
  'control-plane-stall',
  'false-alarms',
  'clients',
] as const;
export type SuiteName = (typeof SUITE_NAMES)[number];

export interface Options {
  /** Suites, or words that the name of a workload contains; empty: everything. */
  readonly only: readonly string[];
  readonly shapes: readonly Shape[];
  readonly rounds: number;
  /** About how long one round of one workload takes on one side. */
  readonly seconds: number;
  /** Keys of the big store. */
  readonly keys: number;
  /** How much the suite `large-values` writes in each round. */
  readonly gibibytes: number;
  readonly members: 1 | 3;
  /** The members of a cluster in which one is sick. */
  readonly voters: number;
  /** Words that the names of the chosen scenarios contain; empty: all. */
  readonly scenarios: readonly string[];
  readonly withoutEtcd: boolean;
  /** Like `scenarios`, for the programs and the routes of the suite `clients`. */
  readonly clients: readonly string[];
  readonly routes: readonly string[];
  /** Whether that suite runs both sides at the same time. */
  readonly isTogether: boolean;
  /** The folder in which it keeps the logs of members and clients. */
  readonly logFolder: string | undefined;
  /** The `etcd` program that is measured as ours, instead of this checkout's. */
  readonly program: string | undefined;
  /** Pods of the Kubernetes workload. */
  readonly pods: number;
  /** Writes per second in its steady phases. */
  readonly rate: number;
  /** Whether it runs without TLS, with TLS, or once each way. */
  readonly tls: (typeof TLS_CHOICES)[number];
  /** The kind of its objects. `both` stands for `real` and `random` in turn. */
  readonly values: (typeof VALUES_CHOICES)[number];
  /** Nodes of the real control plane. */
  readonly nodes: number;
  /** With this duration, both Kubernetes suites also measure ours with `--commit-window`. */
  readonly commitWindow: string | undefined;
  /** Further flags of the members of every side, and of our members alone. */
  readonly flags: readonly string[];
  readonly ourFlags: readonly string[];
  /** The `etcd` program of another build of this store, which it also measures. */
  readonly baseline: string | undefined;
  readonly markdownFile: string | undefined;
  readonly jsonFile: string | undefined;
  /** The first of the ports on 127.0.0.1 that servers listen on; they take fewer than thirty. */
  readonly firstPort: number;
}

const DEFAULTS = {
  rounds: '3',
  seconds: '1.5',
  keys: '1000000',
  gibibytes: '10',
  members: '1',
  voters: '3',
  pods: '20000',
  tls: 'off',
  values: 'real',
  nodes: '50',
  port: '21700',
};
const TLS_CHOICES = ['off', 'on', 'both'] as const;
const VALUES_CHOICES = ['real', 'random', 'mixed', 'both'] as const;
/** 5,000 nodes make about 1,100 writes/s. Three members that share two cores would be too close to saturation at that rate. */
const RATES = { single: '1100', cluster: '500' };

type Values = Partial<
  Record<
    | 'only'
    | 'shapes'
    | 'scenarios'
    | 'clients'
    | 'routes'
    | 'logs'
    | 'program'
    | 'markdown'
    | 'json'
    | 'rate'
    | 'baseline'
    | 'commitWindow'
    | 'flags'
    | 'ourFlags',
    string
  >
> &
  Record<keyof typeof DEFAULTS, string> & { readonly withoutEtcd?: true; readonly together?: true };

function benchCommand(): Command {
  const suites = SUITE_NAMES.join(', ');
  const preset = (flags: string, name: keyof typeof DEFAULTS, description: string): Option =>
    new Option(flags, description).default(DEFAULTS[name], DEFAULTS[name]);
  const cluster =
    'three local members on each side, for shapes, new-shapes, kubernetes, restart and control-plane';
  const markdown = 'between the marks of an existing page, or as a new file';
  return new Command('npm run bench --')
    .description('Measures this store and etcd 3.7.1 side by side, in one run.')
    .option(
      '--only <words>',
      `suites (${suites}) or parts of a workload's name, such as put,10x100`,
    )
    .option('--shapes <list>', 'connections x streams, such as 1x1,10x100')
    .addOption(preset('--rounds <number>', 'rounds', 'alternating rounds; 1 for clients alone'))
    .addOption(preset('--seconds <number>', 'seconds', 'length of one round'))
    .addOption(preset('--keys <number>', 'keys', 'keys of the big store'))
    .addOption(preset('--gibibytes <number>', 'gibibytes', 'large-values: GiB written in a round'))
    .addOption(preset('--members <1|3>', 'members', `3: ${cluster}`))
    .addOption(
      preset('--pods <number>', 'pods', 'kubernetes, restart: pods in the store, 1000 to 500000'),
    )
    .option(
      '--rate <number>',
      `kubernetes, restart: writes/s of the steady phases (default: ${RATES.single}, or ${RATES.cluster} with three members)`,
    )
    .addOption(
      preset(
        '--tls <off|on|both>',
        'tls',
        'kubernetes: TLS for clients and peers; sick-member: also users',
      ),
    )
    .addOption(
      preset(
        '--values <real|random|mixed|both>',
        'values',
        'kubernetes: recorded objects; values that share nothing; custom resources, Helm releases and encrypted objects; or the first two',
      ),
    )
    .addOption(preset('--nodes <number>', 'nodes', 'control-plane: nodes, each with six pods'))
    .option(
      '--commit-window <duration>',
      'kubernetes, control-plane: also measures ours with this commit window',
    )
    .option(
      '--baseline <program>',
      'shapes, new-shapes, ready, idle, wear, store, snapshot, large-values, kubernetes, restart, control-plane: also measures this bin/etcd of another build',
    )
    .option(
      '--scenarios <words>',
      `sick-member: parts of the names ${Object.keys(SCENARIOS).join(', ')}; clients: of ${Object.keys(FAULTS).join(', ')}`,
    )
    .option('--clients <words>', `clients: parts of the names ${Object.keys(CLIENTS).join(', ')}`)
    .option('--routes <words>', `clients: parts of the names ${ROUTES.join(', ')}`)
    .option('--together', 'clients: runs both sides at the same time')
    .option('--logs <folder>', 'clients: keeps the logs of members and clients there')
    .option('--program <program>', 'measures this bin/etcd of another build as ours')
    .addOption(preset('--voters <number>', 'voters', 'sick-member, false-alarms: members, 3 to 7'))
    .option('--without-etcd', 'sick-member, control-plane-stall, clients: measures only this store')
    .option('--flags <flags>', 'further flags of all members, separated by spaces')
    .option('--our-flags <flags>', 'further flags of our members only')
    .option('--markdown <file>', `writes the report there too: ${markdown}`)
    .option('--json <file>', 'writes every round there')
    .addOption(preset('--port <number>', 'port', 'first of the ports that servers take'));
}

export const usage: string = benchCommand().helpInformation();

/** Options, or what is wrong with the words, each in a line. */
export function parseOptions(
  args: readonly string[],
): { readonly options: Options } | { readonly problems: readonly string[] } {
  const command = benchCommand()
    .helpOption(false)
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  let values: Values;
  try {
    values = command.parse(args, { from: 'user' }).opts<Values>();
  } catch (error) {
    return { problems: [error instanceof Error ? error.message : String(error)] };
  }
  const problems: string[] = [];
  const given = { rate: values.members === '3' ? RATES.cluster : RATES.single, ...values };
  // One round of that suite takes half an hour.
  if (values.only === 'clients' && command.getOptionValueSource('rounds') === 'default')
    given.rounds = '1';
  const number = (
    name: keyof typeof DEFAULTS | 'rate',
    min: number,
    max: number,
    whole = true,
  ): number => {
    const value = Number(given[name]);
    if (!(value >= min && value <= max) || (whole && !Number.isInteger(value))) {
      problems.push(
        `--${name} is ${given[name]}, not a ${whole ? 'whole ' : ''}number from ${min} to ${max}`,
      );
    }
    return value;
  };
  const { members } = values;
  if (members !== '1' && members !== '3') problems.push(`--members is ${members}, not 1 or 3`);
  const tls = TLS_CHOICES.find((choice) => choice === values.tls);
  if (tls === undefined) problems.push(`--tls is ${values.tls}, not off, on or both`);
  const kind = VALUES_CHOICES.find((choice) => choice === values.values);
  if (kind === undefined)
    problems.push(`--values is ${values.values}, not real, random, mixed or both`);
  const { commitWindow } = values;
  if (commitWindow !== undefined && !/^\d+(\.\d+)?(us|ms|s)$/.test(commitWindow)) {
    problems.push(`--commit-window is ${commitWindow}, not a duration such as 5ms`);
  }
  const [baseline, program] = (['baseline', 'program'] as const).map((name) => {
    const path = values[name] === undefined ? undefined : resolve(values[name]);
    if (path !== undefined && !existsSync(path)) problems.push(`--${name}: ${path} does not exist`);
    return path;
  });
  const scenarios = Object.keys(values.only === 'clients' ? FAULTS : SCENARIOS);
  if (words(values.only).includes('clients')) scenarios.push(...Object.keys(FAULTS));
  const options: Options = {
    only: words(values.only),
    shapes: shapesOf(values.shapes, members === '3', problems),
    rounds: number('rounds', 1, 1000),
    seconds: number('seconds', 0.1, 600, false),
    keys: number('keys', 1000, 100_000_000),
    gibibytes: number('gibibytes', 0.001, 1000, false),
    members: members === '3' ? 3 : 1,
    voters: number('voters', 3, 7),
    scenarios: partsOf('scenario', values.scenarios, scenarios, problems),
    withoutEtcd: values.withoutEtcd === true,
    clients: partsOf('client', values.clients, Object.keys(CLIENTS), problems),
    routes: partsOf('route', values.routes, ROUTES, problems),
    isTogether: values.together === true,
    logFolder: values.logs === undefined ? undefined : resolve(values.logs),
    program,
    pods: number('pods', 1000, 500_000),
    rate: number('rate', 1, 100_000),
    tls: tls ?? 'off',
    values: kind ?? 'real',
    nodes: number('nodes', 1, 1000),
    commitWindow,
    flags: words(values.flags, ' '),
    ourFlags: words(values.ourFlags, ' '),
    baseline,
    markdownFile: values.markdown,
    jsonFile: values.json,
    firstPort: number('port', 1024, 65_000),
  };
  return problems.length > 0 ? { problems } : { options };
}

const words = (list: string | undefined, separator = ','): string[] =>
  (list ?? '')
    .split(separator)
    .map((word) => word.trim())
    .filter((word) => word !== '');

/** Returns the names that contain one of the parts, or all names if there is no part. */
export function matching<Name extends string>(
  names: readonly Name[],
  parts: readonly string[],
): Name[] {
  return names.filter((name) => parts.length === 0 || parts.some((part) => name.includes(part)));
}

function partsOf(
  kind: string,
  list: string | undefined,
  names: readonly string[],
  problems: string[],
): string[] {
  for (const word of words(list)) {
    if (matching(names, [word]).length === 0)
      problems.push(`--${kind}s: no ${kind} has ${word} in its name`);
  }
  return words(list);
}

function shapesOf(list: string | undefined, cluster: boolean, problems: string[]): Shape[] {
  if (list === undefined) return [...(cluster ? clusterShapes : allShapes)];
  return words(list).flatMap((word) => {
    const shape = parseShape(word);
    if (shape === undefined) problems.push(`--shapes: ${word} is not like 10x100`);
    return shape ?? [];
  });
}

const isSuite = (word: string): boolean => SUITE_NAMES.some((name) => name === word);

/** Returns the words of `--only` that name neither a suite nor one of these workloads, such as a typo. */
export function unmatchedWords(
  { only }: Pick<Options, 'only'>,
  workloads: readonly string[],
): string[] {
  return only.filter((word) => !isSuite(word) && !workloads.some((name) => name.includes(word)));
}

/** Whether to run a workload of a suite; without a workload, whether the suite as a whole is named. */
export function isChosen(
  { only }: Pick<Options, 'only'>,
  suite: SuiteName,
  workload?: string,
): boolean {
  if (only.length === 0 || only.includes(suite)) return true;
  return workload !== undefined && only.some((word) => !isSuite(word) && workload.includes(word));
}
