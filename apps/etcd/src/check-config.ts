/** Checks a configuration without starting its member. It opens no log, because the caller may be another user than the member. */
import { writeSync } from 'node:fs';
import type { Note, ParsedConfig, Problem } from '@kv/server';
import { checkNamedFiles, settingsAsVariables } from '@kv/server/daemon';
import { redactUrls } from '@kv/wire';
import { ExitCode } from './exits.js';
import { readFile } from './files.js';

type Checked = Extract<ParsedConfig, { type: 'run' | 'problems' }>;

/**
 * A data directory from etcd or from before the upgrade has no record of whether the previous start had the flag. So at an upgrade or a takeover a forgotten one
 * would act, unless the other members keep a quorum without this one.
 */
const FORCE_FLAG_ERROR =
  '--force-new-cluster is set, so the next start may remove all other members; remove the flag. If that start is meant to recover a lost quorum, leave the flag out of this check only';

const withHint = (error: unknown, hint: unknown): string =>
  [error, hint].filter((part) => typeof part === 'string').join('; ');

function textOf(problem: Problem): string {
  if ('text' in problem) return problem.text;
  // The message of a fatal problem may be only etcd's title for all failed starts.
  const error =
    problem.type === 'invalid' ? problem.error : (problem.fields['error'] ?? problem.message);
  const variable = problem.fields?.['environment-variable'];
  return withHint(error, problem.fields?.['hint'] ?? variable);
}

function warningOf({ message, fields }: Note): string {
  return `Warning: ${message}${fields === undefined ? '' : ` ${JSON.stringify(fields)}`}`;
}

function exitWith(errors: readonly string[], warnings: readonly string[] = []): never {
  for (const line of [...warnings, ...errors]) writeSync(2, `${redactUrls(line)}\n`);
  process.exit(errors.length === 0 ? ExitCode.success : ExitCode.failure);
}

/** `KV_CHECK_SETTINGS` reads no file that the settings name, because `kvutl cluster` asks before it has installed them. */
export function exitAfterSettingsCheck(parsed: Checked, prints: boolean): never {
  if (parsed.type === 'problems') exitWith(parsed.problems.map(textOf));
  if (prints)
    writeSync(1, JSON.stringify(settingsAsVariables(process.argv.slice(2), process.env, readFile)));
  exitWith([]);
}

/** `--check-config` */
export async function exitAfterFullCheck(parsed: Checked): Promise<never> {
  const warnings = parsed.notes.filter(({ level }) => level === 'warn').map(warningOf);
  const errors =
    parsed.type === 'problems'
      ? parsed.problems.map(textOf)
      : (await checkNamedFiles(parsed.daemon, parsed.member.dataDir)).map((error) =>
          withHint(error.message, 'hint' in error ? error.hint : undefined),
        );
  if (parsed.type === 'run' && parsed.member.forceNewCluster) errors.push(FORCE_FLAG_ERROR);
  if (errors.length === 0) writeSync(1, 'The configuration is valid.\n');
  exitWith(
    errors.map((text) => `Error: ${text}`),
    warnings,
  );
}
