/**
 * Goal: `docs/reference/etcd.md` lists the flags of a member as they are declared. Method: render that part of the page and compare it with
 * the file. With `KV_UPDATE_DOCS=1` the test rewrites the part first.
 */
import { it } from 'vitest';
import { checkPart, code, prose, section } from '../../../../scripts/test/reference-page.mjs';
import { hasVariable } from './environment.js';
import { FEATURE_GATES } from './feature-gates.js';
import { FILE_ONLY_FLAGS } from './flags/file-only.js';
import { fileKeyOf, variableOf, type FlagSpec, type FlagType } from './flags/flag-spec.js';
import { GENERAL_FLAGS } from './flags/operations.js';
import { FLAG_GROUPS } from './flags/table.js';
import { descriptionOf } from './help.js';

const TYPE_NAMES: Readonly<Record<FlagType, string>> = {
  string: 'string',
  bool: 'boolean',
  int: 'integer',
  uint: 'integer',
  u32: 'integer',
  u64: 'integer',
  i64: 'integer',
  duration: 'duration',
  urls: 'URLs',
  origins: 'origins',
  list: 'list',
  set: 'list',
  choice: 'string',
  phase: 'string',
  gates: 'gates',
};

function fileText(flag: FlagSpec): string {
  const key = fileKeyOf(flag);
  if (key === '') return ' Cannot be set in the file.';
  if (flag.isTextInFile === true) return ' In the file, write the list as one string.';
  return key === flag.name ? '' : ` Key in the file: ${code(key)}.`;
}

function flagSection(heading: string, flags: readonly FlagSpec[]): string {
  const rows = flags.map((flag) => [
    code(`--${flag.name}`) + (hasVariable(flag) ? `<br>${code(variableOf(flag.name))}` : ''),
    TYPE_NAMES[flag.type],
    code(flag.default),
    prose(descriptionOf(flag)) + fileText(flag) + (flag.isOwn === true ? ' Not in etcd.' : ''),
  ]);
  return section(heading, ['Flag and variable', 'Type', 'Default', 'Description'], rows);
}

function render(): string {
  const fileOnly = FILE_ONLY_FLAGS.map((flag) => [
    code(flag.file),
    TYPE_NAMES[flag.type],
    prose(descriptionOf(flag)),
  ]);
  const gates = Array.from(FEATURE_GATES, ([name, gate]) => [
    code(name),
    gate.stage.toLowerCase(),
    code(String(gate.default)),
    prose(
      gate.noEffect === undefined ? (gate.text ?? '') : `Accepted and ignored: ${gate.noEffect}.`,
    ),
  ]);
  const sections = [
    flagSection('General', GENERAL_FLAGS),
    ...FLAG_GROUPS.map(({ heading, flags }) => flagSection(heading, flags)),
    section('Settings that only the file has', ['Key', 'Type', 'Description'], fileOnly),
    section('Feature gates', ['Gate', 'Stage', 'Default', 'Description'], gates),
  ];
  return sections.join('');
}

it('the reference page lists the flags of a member as they are declared', () => {
  checkPart('etcd', 'member flags', render());
});
