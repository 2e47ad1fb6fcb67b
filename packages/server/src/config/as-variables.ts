/** Writes any configuration as environment variables, so that `kvutl cluster adopt` needs no parser of its own. */
import { isDeepStrictEqual } from 'node:util';
import type { Environment } from './environment.js';
import { variableOf, type FlagSpec } from './flags/flag-spec.js';
import { COMMAND_FLAGS } from './flags/table.js';
import { parseConfig, parseSettings, type ReadFile } from './parse-config.js';
import type { Settings } from './settings.js';

export interface SettingsAsVariables {
  readonly variables: Readonly<Record<string, string>>;
  /** The fields of the configuration that the variables do not reproduce, for example because only a file can set them. */
  readonly lost: readonly string[];
}

function textOf(flag: FlagSpec, settings: Settings): string {
  const value = settings.value(flag);
  if (typeof value !== 'object') return settings.written(flag.name) ?? String(value);
  return Array.from<string | { text: string } | [string, boolean]>(value)
    .map((item) => {
      if (Array.isArray(item)) return item.join('=');
      return typeof item === 'string' ? item : item.text;
    })
    .join(',');
}

const differingFields = (a: object, b: object): string[] =>
  Object.keys({ ...a, ...b }).filter(
    (name) => !isDeepStrictEqual(Reflect.get(a, name), Reflect.get(b, name)),
  );

/** Returns undefined if the configuration is invalid. */
export function settingsAsVariables(
  args: readonly string[],
  environment: Environment,
  readFile: ReadFile,
): SettingsAsVariables | undefined {
  const variables: Record<string, string> = {};
  const parsed = parseSettings(args, environment, readFile, (settings) => {
    // The former flags of etcd 3.5 turn on feature gates without giving the flag for those.
    for (const flag of COMMAND_FLAGS.filter(
      ({ name, type }) => settings.given(name) || type === 'gates',
    )) {
      const text = textOf(flag, settings);
      if (text !== '') variables[variableOf(flag.name)] = text;
    }
  });
  if (parsed.type !== 'run') return undefined;
  const again = parseConfig([], variables, readFile);
  if (again.type !== 'run') return { variables, lost: ['the whole configuration'] };
  const lost = [
    ...differingFields(parsed.member, again.member),
    ...differingFields(parsed.daemon, again.daemon),
  ];
  return { variables, lost };
}
