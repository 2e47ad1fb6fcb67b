/** Validates the flags that give a founding its initial state, and builds their settings. */
import { parseQuery, type FoundingRestore } from '@kv/backup';
import { quote } from '@kv/base';
import { BUMP_MAX } from '@kv/base/revision-bump';
import { isJoiningFounder } from './join.js';
import { invalid, type Problem } from './report.js';
import type { Settings } from './settings.js';

/** The state with which a strict founding begins. At least one field is set. */
export interface InitialStateConfig {
  readonly rootPasswordFile?: string;
  readonly hasRootWithoutPassword?: true;
  readonly restore?: Pick<
    FoundingRestore,
    'address' | 'history' | 'at' | 'bumpRevision' | 'repeatsBump' | 'identityFile'
  >;
}

/** Returns undefined if the cluster begins empty. The settings must have passed validation. */
export function initialStateConfig(settings: Settings): InitialStateConfig | undefined {
  const rootPasswordFile = settings.text('initial-root-password-file');
  const address = settings.text('initial-restore-from');
  const hasRootWithoutPassword = settings.isOn('initial-root-without-password');
  if (rootPasswordFile === '' && !hasRootWithoutPassword && address === '') return undefined;
  const restore = {
    address,
    history: settings.text('initial-restore-history') || undefined,
    at: parseQuery(settings.text('initial-restore-at')),
    identityFile: settings.text('initial-restore-identity') || undefined,
    bumpRevision: Number(settings.integer('initial-restore-bump-revision')),
    repeatsBump: !settings.given('initial-restore-bump-revision'),
  };
  return {
    ...(rootPasswordFile !== '' && { rootPasswordFile }),
    ...(hasRootWithoutPassword && { hasRootWithoutPassword }),
    ...(address !== '' && { restore }),
  };
}

export function checkFounding(settings: Settings, problems: Problem[]): void {
  for (const error of errorsIn(settings)) problems.push(invalid(error));
}

function* errorsIn(settings: Settings): Iterable<string> {
  const given: string[] = (['initial-root-password-file', 'initial-restore-from'] as const).filter(
    (name) => settings.text(name) !== '',
  );
  if (settings.isOn('initial-root-without-password')) {
    given.push('initial-root-without-password');
    if (given.includes('initial-root-password-file')) {
      yield 'set only one of --initial-root-password-file and --initial-root-without-password';
    }
    if (!settings.isOn('client-cert-auth')) {
      yield '--initial-root-without-password needs --client-cert-auth, because root could not log in otherwise';
    }
  }
  for (const name of given) {
    if (!settings.isOn('strict-founding')) {
      yield `--${name} cannot be combined with --strict-founding=false, because the founders must agree on the state that they begin with`;
    }
    if (settings.text('wal-dir') !== '') yield `--${name} cannot be combined with --wal-dir`;
  }
  // An unset shell variable must not turn a restore into an empty founding.
  for (const name of [
    'initial-restore-history',
    'initial-restore-at',
    'initial-restore-identity',
  ] as const) {
    if (settings.text(name) !== '' && settings.text('initial-restore-from') === '') {
      yield `--${name} needs --initial-restore-from`;
    }
  }
  const at = settings.text('initial-restore-at');
  if (at !== '' && parseQuery(at) === undefined) {
    yield `--initial-restore-at is a revision, or a time like 2030-01-31T12:00:00Z, or entry:INDEX, and not ${quote(at)}`;
  }
  for (const name of [
    'initial-restore-bump-revision',
    'force-new-cluster-bump-revision',
  ] as const) {
    if (settings.integer(name) > BUMP_MAX) yield `--${name} must be at most ${BUMP_MAX}`;
  }
  for (const name of ['instance-id', 'join-allowed-names'] as const) {
    if (settings.text(name) !== '' && !isJoiningFounder(settings)) {
      yield `--${name} needs --join, --initial-cluster and --autopilot, and cannot be combined with --strict-founding=false`;
    }
  }
}
