/**
 * Validates the settings and collects all problems. The checks that etcd has are written out here, because they must
 * run in etcd's order and use its messages. So are the checks that involve several flags. Any other check belongs in
 * the declaration of its flag.
 */
import { isIP } from 'node:net';
import { formatDuration, parseDuration, parseInteger, quote, type EtcdUrl } from '@kv/base';
import { parseInitialCluster } from '@kv/member';
import { invariant } from '@kv/wire';
import { checkConsole } from './console.js';
import type { Derived } from './derived.js';
import { effectiveGates } from './feature-gates.js';
import type { FlagSpec } from './flags/flag-spec.js';
import { ALL_FLAGS } from './flags/table.js';
import { checkFollow } from './follow.js';
import { checkFounding } from './founding.js';
import { checkJoin } from './join.js';
import { checkPlaintext } from './plaintext.js';
import { invalid } from './report.js';
import type { Note, Problem } from './report.js';
import type { Settings } from './settings.js';
import { checkTls } from './tls.js';

interface Findings {
  readonly problems: Problem[];
  readonly notes: Note[];
}

const ELECTION_TIMEOUT_MS_MAX = 50_000n;
const HEARTBEATS_PER_ELECTION_MIN = 5n;
const SAMPLES_PER_MILLION_MAX = 1_000_000n;

/**
 * Runs all checks and adds their problems and warnings to `findings`. The first problem is the one that etcd would
 * report.
 */
export function validate(settings: Settings, derived: Derived, findings: Findings): void {
  checkUrls(settings, derived, findings);
  checkBootstrapChoice(settings, derived, findings.problems);
  checkTimes(settings, findings.problems);
  checkLearners(settings, findings.problems);
  checkAdvertised(settings, derived, findings.problems);
  checkCompaction(settings, findings.problems);
  checkTracing(settings, findings.problems);
  checkGates(settings, findings);
  checkDeclaredRules(settings, findings.problems);
  checkBackup(settings, findings.problems);
  checkConsole(settings, findings.problems);
  checkName(settings, findings);
  checkTls(settings, findings.problems);
  checkJoin(settings, findings.problems);
  checkFollow(settings, findings.problems);
  checkFounding(settings, findings.problems);
  checkPlaintext(settings, findings.problems);
}

/** Applies the `min` and the `check` of each flag's declaration. */
function checkDeclaredRules(settings: Settings, problems: Problem[]): void {
  for (const flag of ALL_FLAGS) {
    const error = minimumError(flag, settings) ?? flag.check?.(settings.value(flag));
    if (error !== undefined) problems.push(invalid(error));
  }
}

function minimumError(flag: FlagSpec, settings: Settings): string | undefined {
  const { name, min, allowsZero = false } = flag;
  if (min === undefined) return undefined;
  const isDuration = flag.type === 'duration';
  const bound = isDuration ? parseDuration(min) : parseInteger(min, 'i64');
  const value = settings.value(flag);
  invariant(
    bound.ok && typeof value === 'bigint',
    'only integers and durations have a minimum, and it parses',
    { name },
  );
  if (value >= bound.value || (allowsZero && value === 0n)) return undefined;
  const given = isDuration ? formatDuration(value) : value.toString();
  return `--${name} must be ${allowsZero ? '0 or ' : ''}at least ${min} (set to ${given})`;
}

const listed = (urls: readonly EtcdUrl[]): string => urls.map((url) => url.text).join(',');
const isSocket = (url: EtcdUrl): boolean => url.scheme === 'unix' || url.scheme === 'unixs';
const lacksHost = (url: EtcdUrl): boolean => url.host === '' && !isSocket(url);

function checkUrls(settings: Settings, derived: Derived, { problems, notes }: Findings): void {
  const httpUrls = settings.urls('listen-client-http-urls');
  for (const name of [
    'listen-peer-urls',
    'listen-client-urls',
    'listen-client-http-urls',
    'listen-metrics-urls',
  ] as const) {
    for (const url of settings.urls(name)) {
      if (isSocket(url) && url.socketPath === '') {
        problems.push(invalid(`--${name} names no socket: write unix://NAME or unix:///PATH`));
      }
      if (isSocket(url) || url.host === 'localhost' || isIP(url.host) !== 0) continue;
      problems.push(invalid(`expected IP in URL for binding (${url.text})`));
    }
  }
  if (httpUrls.length === 0) {
    notes.push({
      level: 'warn',
      message:
        'Running http and grpc server on single port. This is not recommended for production.',
    });
  }
  const peers = settings.urls('initial-advertise-peer-urls');
  for (const url of peers.filter(lacksHost)) {
    const what = `--initial-advertise-peer-urls ${quote(listed(peers))} must be "host:port"`;
    problems.push(invalid(`${what} (unexpected empty host (${url.text}))`));
  }
  const clients = derived.advertiseClientUrls;
  for (const url of clients.filter(lacksHost)) {
    const form = '"host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"';
    const what = `--advertise-client-urls ${quote(listed(clients))} must be in the format ${form}`;
    problems.push(invalid(`${what} (unexpected empty host (${url.text}))`));
  }
  for (const url of settings.urls('listen-client-urls')) {
    if (httpUrls.some((other) => other.text === url.text)) {
      const flags = '--listen-client-urls and --listen-client-http-urls';
      problems.push(invalid(`cannot bind both ${flags} on the same url ${url.text}`));
    }
  }
}

function checkBootstrapChoice(settings: Settings, derived: Derived, problems: Problem[]): void {
  const state = settings.text('initial-cluster-state');
  if (state !== 'new' && state !== 'existing') {
    problems.push(invalid(`unexpected clusterState ${quote(state)}`));
  }
  const endpoints = settings.list('discovery-endpoints');
  const token = settings.text('discovery-token');
  const ways = [
    derived.initialCluster !== '' && !derived.initialClusterDefaulted,
    settings.text('discovery-srv') !== '',
    endpoints.length > 0,
  ].filter(Boolean).length;
  if (ways > 1) {
    problems.push(
      invalid(
        'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
      ),
    );
  }
  if ((token === '') !== (endpoints.length === 0)) {
    problems.push(invalid('both --discovery-token and --discovery-endpoints must be set'));
  }
  if (endpoints.includes('')) {
    problems.push(invalid('--discovery-endpoints must not contain empty endpoints'));
  }
  const members = parseInitialCluster(derived.initialCluster);
  if (!members.ok) problems.push(invalid(`error setting up initial cluster: ${members.reason}`));
}

function checkTimes(settings: Settings, problems: Problem[]): void {
  const heartbeat = settings.integer('heartbeat-interval');
  const election = settings.integer('election-timeout');
  const [h, e] = [heartbeat.toString(), election.toString()];
  if (heartbeat === 0n) problems.push(invalid('--heartbeat-interval must be >0 (set to 0ms)'));
  if (election === 0n) problems.push(invalid('--election-timeout must be >0 (set to 0ms)'));
  if (heartbeat > 0n && election > 0n && election < HEARTBEATS_PER_ELECTION_MIN * heartbeat) {
    problems.push(
      invalid(
        `--election-timeout[${e}ms] should be at least as 5 times as --heartbeat-interval[${h}ms]`,
      ),
    );
  }
  if (election > ELECTION_TIMEOUT_MS_MAX) {
    problems.push(
      invalid(`--election-timeout[${e}ms] is too long, and should be set less than 50000ms`),
    );
  }
}

function checkLearners(settings: Settings, problems: Problem[]): void {
  const max = settings.integer('max-learners');
  if (max >= 0n) return;
  problems.push(invalid(`--max-learners must not be negative (set to ${max.toString()})`));
}

function checkAdvertised(settings: Settings, derived: Derived, problems: Problem[]): void {
  if (settings.urls('listen-client-urls').length > 0 && derived.advertiseClientUrls.length === 0) {
    problems.push({
      type: 'invalid',
      error: '--advertise-client-urls is required when --listen-client-urls is set explicitly',
      warning: 'advertise client URLs are not set',
    });
  }
}

/**
 * Parses `--auto-compaction-retention` to a number of revisions in revision mode, and to nanoseconds otherwise. In
 * periodic mode a number without a unit means hours. In revision mode a duration counts as its nanoseconds, as in etcd's
 * `parseCompactionRetention`.
 */
export function parseRetention(
  mode: string,
  text: string,
): { readonly ok: true; readonly value: bigint } | { readonly ok: false; readonly reason: string } {
  if (/^\+?\d+$/.test(text)) {
    const count = BigInt(text);
    if (count < 2n ** 63n) {
      return { ok: true, value: mode === 'revision' ? count : count * 3_600_000_000_000n };
    }
  }
  const duration = parseDuration(text);
  if (!duration.ok) return duration;
  if (duration.value < 0n) return { ok: false, reason: `negative retention ${quote(text)}` };
  return duration;
}

function checkCompaction(settings: Settings, problems: Problem[]): void {
  const mode = settings.text('auto-compaction-mode');
  if (mode === '') {
    problems.push(invalid('undefined auto-compaction-mode'));
  } else if (mode !== 'periodic' && mode !== 'revision') {
    problems.push(invalid(`unknown auto-compaction-mode ${quote(mode)}`));
  }
  const retention = parseRetention(mode, settings.text('auto-compaction-retention'));
  if (!retention.ok) {
    problems.push(invalid(`error parsing CompactionRetention: ${retention.reason}`));
  }
}

function checkTracing(settings: Settings, problems: Problem[]): void {
  if (!settings.isOn('enable-distributed-tracing')) return;
  const rate = settings.integer('distributed-tracing-sampling-rate');
  const why =
    rate < 0n
      ? 'tracing sampling rate must be positive'
      : rate > SAMPLES_PER_MILLION_MAX
        ? 'tracing sampling rate must be less than 1000000'
        : undefined;
  if (why !== undefined) {
    problems.push(invalid(`distributed tracing configurition is not valid: (${why})`));
  }
}

function checkGates(settings: Settings, { problems }: Findings): void {
  const gates = effectiveGates(settings.gates);
  const checkpoint = gates.get('LeaseCheckpoint') === true;
  const persist = gates.get('LeaseCheckpointPersist') === true;
  if (persist && !checkpoint) {
    problems.push(
      invalid(
        'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
      ),
    );
  }
  const hashCheck = settings.durationNs('compact-hash-check-time');
  if (hashCheck <= 0n) {
    const value = formatDuration(hashCheck);
    problems.push(invalid(`--compact-hash-check-time must be >0 (set to ${value})`));
  }
}

function checkBackup(settings: Settings, problems: Problem[]): void {
  if (settings.list('backup-recipient').length > 0 && settings.text('backup-dir') === '') {
    problems.push(invalid('--backup-recipient needs --backup-dir'));
  }
  const full = settings.durationNs('backup-full-interval');
  if (full >= settings.durationNs('backup-interval')) return;
  const value = formatDuration(full);
  problems.push(
    invalid(`--backup-full-interval must be at least --backup-interval (set to ${value})`),
  );
}

function checkName(settings: Settings, { problems, notes }: Findings): void {
  const name = settings.text('name');
  if (name === 'default') {
    notes.push({
      level: 'warn',
      message:
        "it isn't recommended to use default name, please set a value for --name. Note that etcd might run into issue when multiple members have the same default name",
      fields: { name },
    });
  }
  if (name === '') problems.push(invalid('--name must not be empty'));
  if (name.includes('=') || name.includes(',')) {
    problems.push(
      invalid(`--name ${quote(name)} must not contain "=" or ",", which --initial-cluster needs`),
    );
  }
}
