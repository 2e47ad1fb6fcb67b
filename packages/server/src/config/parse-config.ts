/**
 * Turns the arguments, the environment and the configuration file into a frozen configuration, or into the list of all
 * problems that prevent a start. It has no side effects: the caller supplies the function that reads the file, and
 * writes the returned log messages ("notes") to the log.
 */
import { quote } from '@kv/base';
import { redactUrls } from '@kv/wire';
import { parseArguments } from './arguments.js';
import { tokenOptions } from './auth.js';
import { daemonConfig, memberConfig } from './build-config.js';
import { applyConfigFile, type Outcome } from './config-file.js';
import type { ParsedConfig } from './daemon-config.js';
import { derive } from './derived.js';
import { applyEnvironment, applyOverrulingVariables } from './environment.js';
import type { Environment } from './environment.js';
import { configFields } from './fields.js';
import { applyFormerSettings } from './former-settings.js';
import { checkIgnoredProtections, ignoredDataDirs } from './ignored-protections.js';
import { adoptRecipients, noteIgnored, type IgnoredSetting } from './ignored-settings.js';
import { FALLBACK_LOGGING, loggingConfig } from './logging-config.js';
import { noteDeprecations, noteIneffective } from './notes.js';
import { checkPeerProxy } from './peer-proxy.js';
import { invalid } from './report.js';
import type { Note, Problem } from './report.js';
import { Settings } from './settings.js';
import { validate } from './validate.js';

/** Returns the contents of a file, or the system's error text. Prefer to return bytes, so that the parser can detect a wrong encoding. */
export type ReadFile = (
  path: string,
) => { readonly text: string } | { readonly bytes: Uint8Array } | { readonly error: string };

/** `words` are the arguments after the program's name. */
export function parseConfig(
  words: readonly string[],
  environment: Environment,
  readFile: ReadFile,
): ParsedConfig {
  return parseSettings(words, environment, readFile, () => undefined);
}

/** Like `parseConfig`. `inspect` sees the settings of a valid configuration. */
export function parseSettings(
  words: readonly string[],
  environment: Environment,
  readFile: ReadFile,
  inspect: (settings: Settings) => void,
): ParsedConfig {
  const settings = new Settings();
  const found = parseArguments(words, settings);
  switch (found.type) {
    case 'help':
      return { type: 'help' };
    case 'error':
      return { type: 'usage', text: redactUrls(found.text), hint: found.hint };
    case 'parsed':
  }
  const notes: Note[] = [];
  const problems: Problem[] = [];
  const stray = found.rest[0];
  if (stray !== undefined) {
    problems.push(invalid(`${quote(stray)} is not a valid flag`));
    return { type: 'problems', problems, notes, logging: FALLBACK_LOGGING };
  }
  if (settings.isOn('version')) return { type: 'version' };

  const path = settings.text('config-file') || (environment['ETCD_CONFIG_FILE'] ?? '');
  const ignoredKeys: IgnoredSetting[] = [];
  const chosen =
    path === '' ? settings : fromFile(path, readFile, { notes, problems, ignoredKeys });
  if (path === '') applyEnvironment(environment, settings, notes, problems);
  else {
    const used = applyOverrulingVariables(environment, chosen, notes, problems);
    noteIgnored(settings, environment, used, notes);
  }
  const sources = { commandLine: settings, environment, ignoredKeys, hasFile: path !== '' };
  adoptRecipients(chosen, sources, notes);
  // A value that failed to parse has left its flag at the default, and would look like a protection that is missing.
  if (problems.length === 0) checkIgnoredProtections(chosen, sources, problems);
  const parsed = conclude(chosen, path !== '', environment, notes, problems);
  if (parsed.type === 'run') inspect(chosen);
  const isDefaulted = parsed.type === 'run' && parsed.daemon.dataDirDefaulted;
  return {
    ...parsed,
    ...(isDefaulted && { ignoredDataDirs: ignoredDataDirs(sources) }),
    ...(settings.isOn('check-config') && { isCheckOnly: true }),
  };
}

function fromFile(path: string, readFile: ReadFile, outcome: Outcome): Settings {
  const settings = new Settings();
  const file = readFile(path);
  if ('error' in file) {
    outcome.problems.push(invalid(file.error));
    return settings;
  }
  outcome.notes.push({
    level: 'info',
    message:
      'loaded server configuration, other configuration command line flags and environment variables will be ignored if provided',
    fields: { path },
  });
  const bytes = 'bytes' in file ? file.bytes : Buffer.from(file.text);
  applyConfigFile(path, bytes, settings, outcome);
  return settings;
}

function conclude(
  settings: Settings,
  isFile: boolean,
  environment: Environment,
  notes: Note[],
  problems: Problem[],
): Extract<ParsedConfig, { type: 'run' | 'problems' }> {
  applyFormerSettings(settings, notes, problems);
  const logging = loggingConfig(settings, problems);
  const derived = derive(settings, isFile);
  noteDeprecations(settings, notes);
  // A value that failed to parse has left its flag at the default. Validating that default would report misleading problems.
  if (problems.length === 0) validate(settings, derived, { problems, notes });
  if (problems.length === 0) checkPeerProxy(settings, derived, environment, problems);
  const authTokens = tokenOptions(settings, problems);
  if (problems.length > 0) return { type: 'problems', problems, notes, logging };
  noteIneffective(settings, notes);
  const fields = configFields(settings, notes);
  const member = memberConfig(settings, fields, derived);
  const daemon = daemonConfig(settings, fields, derived, { logging, authTokens });
  return { type: 'run', member, daemon, notes };
}
