/**
 * Goal: a configuration file is read as etcd reads it, or is refused with a line number. Method:
 * `testdata/config-files.json` records the output of etcd 3.7.1 for each file. Most files contain an invalid value, so
 * that the error message reveals how the file was read.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { fileKeyOf } from './flags/flag-spec.js';
import { ALL_FLAGS } from './flags/table.js';
import { parseConfig } from './parse-config.js';
import type { Problem } from './report.js';

interface Recorded {
  readonly file?: string;
  /** The content in hex, for a file that is not plain UTF-8. */
  readonly hex?: string;
  /** The error that etcd printed, or an empty string if etcd accepted the file. */
  readonly etcd: string;
}

const recorded = JSON.parse(
  readFileSync(new URL('../../testdata/config-files.json', import.meta.url), 'utf8'),
) as readonly Recorded[];

/** Matches files that etcd accepts and we refuse, because they are almost certainly mistakes. */
const refusedHere = /^logger: (!foo|!!binary)|^foo: !!|\nfoo: !!python|^ {2}logger/;

/** Matches files that etcd refuses and we accept, because their meaning is unambiguous. */
const readHere = /^%YAML 1\.2|^null: /;

function problemsOf(bytes: Uint8Array): readonly Problem[] {
  const found = parseConfig(['--config-file=f.yaml'], {}, () => ({ bytes }));
  return found.type === 'problems' ? found.problems : [];
}

function errorText(problem: Problem | undefined): string {
  if (problem === undefined) return '';
  return problem.type === 'invalid' ? problem.error : JSON.stringify(problem);
}

const nameOf = ({ file, hex }: Recorded): string => JSON.stringify(file ?? hex);

describe('a configuration file', () => {
  it.each(recorded.map((row) => [nameOf(row), row] as const))(
    '%s',
    (_name, { file, hex, etcd }) => {
      const bytes = hex === undefined ? Buffer.from(file ?? '') : Buffer.from(hex, 'hex');
      const [first] = problemsOf(bytes);
      if (readHere.test(file ?? '')) expect(errorText(first)).toMatch(/^unknown logger option/);
      else if (etcd.startsWith('error converting YAML') || refusedHere.test(file ?? '')) {
        expect(first).toMatchObject({
          error: expect.stringMatching(
            /^error converting YAML to JSON: yaml: line \d+: ./,
          ) as string,
          fields: { file: 'f.yaml', line: expect.any(Number) as number },
        });
      } else if (etcd.startsWith('unexpected error')) {
        expect(first).toEqual({ type: 'printed', text: etcd });
      } else {
        expect(errorText(first)).toBe(etcd);
      }
    },
  );

  it.each([
    ['a: b\nhost-whitelist: *.example.com\n', 2, 'write it in quotes: "*.example.com"'],
    ['name: 5\n', 1, 'put it into quotes: "5"'],
    [
      'name: a\ncorrupt-check-time: 10m\n',
      2,
      'whole nanoseconds in this file: 600000000000 for 10m',
    ],
    ['name: a\nlog-outputs: stderr\n', 2, 'write a list: [stderr]'],
    ['name: a\n\npre-vote: "yes"\n', 3, 'write true or false, without quotes'],
    ['name: a\nlogger: @x\n', 2, 'put the value into quotes: "@x"'],
    ['name: a\n# caf\xe9\n', 2, 'save the file as UTF-8'],
  ])('%j is refused with line and remedy', (text, line, hint) => {
    expect(problemsOf(Buffer.from(text, 'latin1'))[0]).toMatchObject({
      fields: { file: 'f.yaml', line, hint: expect.stringContaining(hint) as string },
    });
  });

  it.each(
    ALL_FLAGS.filter(({ type, isOwn }) => type === 'duration' && isOwn === true).map(fileKeyOf),
  )('takes our own key %s with a unit, or in nanoseconds', (key) => {
    const read = (value: string): unknown =>
      parseConfig(['--config-file=f.yaml'], {}, () => ({ text: `${key}: ${value}` }));
    expect(read('10m')).toEqual(read('600000000000'));
    expect(problemsOf(Buffer.from(`${key}: 10x`))[0]).toMatchObject({ fields: { line: 1 } });
  });

  it('that has a password without quotes shows it to nobody', () => {
    const file = 'discovery-config: { client: { auth: { password: 1234 } } }';
    expect(JSON.stringify(problemsOf(Buffer.from(file)))).not.toContain('1234');
  });

  it.each([
    ['name: a\nname: b\n', 'b'],
    ['name: b\nNAME: a\n', 'b'],
    ['NAME: a\nname: b\n', 'b'],
    ['name: a\nname:\n', 'default'],
  ])('%j has a key twice, as etcd reads it, and says where', (text, name) => {
    const bytes = Buffer.from(text);
    const found = parseConfig(['--config-file=f.yaml'], {}, () => ({ bytes }));
    expect(found).toMatchObject({ type: 'run', member: { name } });
    expect(found.type === 'run' && found.notes).toContainEqual(
      expect.objectContaining({
        message: 'a key is in the configuration file twice',
        fields: expect.objectContaining({ line: 2, 'line-before': 1 }) as object,
      }),
    );
  });

  it('with a second document says that this is not read', () => {
    const bytes = Buffer.from('name: a\n---\nname: b\n');
    const found = parseConfig(['--config-file=f.yaml'], {}, () => ({ bytes }));
    expect(found).toMatchObject({ type: 'run', member: { name: 'a' } });
    expect(JSON.stringify(found.type === 'run' && found.notes)).toContain(
      'only the first document',
    );
  });
});
