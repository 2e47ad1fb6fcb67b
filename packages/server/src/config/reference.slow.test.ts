/**
 * Compares our error messages with those of the real etcd 3.7.1 for the same input. Every invocation has a stray
 * argument or an invalid value, so that etcd never starts. The tests are skipped if etcd is not installed.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { etcdPath, need, needs } from '@kv/harness';
import { afterAll, describe, expect, it } from 'vitest';
import { fileKeyOf, type FlagSpec } from './flags/flag-spec.js';
import { ALL_FLAGS, COMMAND_FLAGS } from './flags/table.js';
import { parseConfig } from './parse-config.js';

const etcd = etcdPath();
const directory = mkdtempSync(join(tmpdir(), 'kv-config-'));
const file = join(directory, 'config.yaml');

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

/** Runs etcd and returns its first error: a plain line on stderr, or the error in a log line. */
function reference(words: readonly string[], env: Record<string, string> = {}): string {
  const { stderr, error } = spawnSync(etcd, words, {
    cwd: directory,
    env,
    encoding: 'utf8',
    timeout: 60_000,
  });
  if (error !== undefined) throw error;
  for (const line of stderr.split('\n')) {
    if (!line.startsWith('{')) return line;
    const log = JSON.parse(line) as Readonly<Record<string, unknown>>;
    if (log['msg'] === 'failed to verify flags') return String(log['error']);
    if (log['level'] === 'fatal') return String(log['msg']);
  }
  return '';
}

function ours(words: readonly string[], env: Record<string, string> = {}): string {
  const found = parseConfig(words, env, (path) => ({ text: readFileSync(path, 'utf8') }));
  if (found.type === 'usage') return found.text;
  if (found.type !== 'problems') return found.type;
  const [first] = found.problems;
  if (first === undefined) return '';
  if (first.type === 'invalid') return first.error;
  return first.type === 'fatal' ? first.message : first.text;
}

/**
 * We print a field as etcd's releases do, which are built with Go 1.26. From Go 1.27 on, etcd leaves out the names of the structs, and adds
 * the position in a list. This leaves only the path of keys. parse-config.test.ts checks the whole text.
 */
const withoutStructs = (text: string): string =>
  text.replace(
    /into (?:Go struct field )?\w*(?:\.Config|\.configJSON)*(\.\S+?)(?:\.\d+)? of type/,
    'into $1 of type',
  );

const values = fc.oneof(
  fc.constantFrom(
    ...['', '0', '1', '-1', '+7', '1_0', '0x1F', '0b2', '08', '1.5', '1e3', 'true', 'F', 'tRuE'],
    ...[
      '5s',
      '1h30m',
      '1.5h',
      '-1ms',
      '5',
      '1d',
      'new',
      'existing',
      'exit',
      'gone',
      'AllAlpha=true',
    ],
    ...['LeaseCheckpoint=x', 'Foo=true', 'x', 'a,b', '99999999999', '18446744073709551616', '*'],
    ...['http://127.0.0.1:1', 'http://a', 'http://a:1/', 'a:1', 'unix://x', 'http://[::1]:2', ':1'],
    ...['http://b:1,http://a:1', 'http://a:b', 'ftp://a:1', '%', 'http://a b:1', 'write-only'],
  ),
  fc.string({ maxLength: 6, unit: 'grapheme-ascii' }),
);

const ofEtcd = (flags: readonly FlagSpec[]): readonly FlagSpec[] =>
  flags.filter((flag) => flag.isOwn !== true);

const names = fc.oneof(
  { weight: 9, arbitrary: fc.constantFrom(...ofEtcd(COMMAND_FLAGS).map((flag) => flag.name)) },
  { weight: 1, arbitrary: fc.constantFrom('bogus', 'v', 'force', 'discover', '-x', '=x') },
);

/** Excludes the flags with which the program could exit before it reports the stray argument. */
const harmless = (name: string): boolean => !['config-file', 'help', 'h'].includes(name);

/** We accept an origin without a port on purpose, and etcd does not. docs/differences.md lists the difference. */
const isOriginWithoutPort = (name: string, value: string): boolean =>
  name === 'cors' && value === 'http://a';

/**
 * Random strings rarely get past a URL's scheme, so these consist of the pieces that its parser looks for. They have no `@`, because
 * we hide credentials in messages and etcd does not.
 */
const urls = fc
  .tuple(
    fc.constantFrom('', '//', 'http:', 'http://', 'https://', 'unix:', 'unix://', 'x://'),
    fc.array(fc.constantFrom(...':/#?%[]"<|\\ az1'.split(''), '[::1]', ':2379', '%25', '%c3'), {
      maxLength: 6,
    }),
  )
  .map(([start, pieces]) => start + pieces.join(''));

/** Matches the faults of a URL that we overlook on purpose. docs/differences.md lists them. */
const OVERLOOKED = /invalid host:|invalid URL escape "%[0-7][0-9a-f]"/;

describe('beside etcd 3.7.1', { ...needs(need.etcd()), timeout: 120_000 }, () => {
  it('random flags with random values are refused with the same text', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(names.filter(harmless), values, fc.constantFrom('-', '--')), {
          minLength: 1,
          maxLength: 3,
        }),
        (flags) => {
          fc.pre(!flags.some(([name, value]) => isOriginWithoutPort(name, value)));
          const words = flags.map(([name, value, dashes]) => `${dashes}${name}=${value}`);
          words.push('stray');
          expect(ours(words)).toBe(reference(words));
        },
      ),
      { numRuns: 250 },
    );
  });

  it('random URLs are refused with the same text', async () => {
    await fc.assert(
      fc.property(urls, (url) => {
        const words = [`--listen-client-urls=${url}`, 'stray'];
        const said = reference(words);
        fc.pre(!OVERLOOKED.test(said));
        expect(ours(words)).toBe(said);
      }),
      { numRuns: 150 },
    );
  });

  it('random variables are refused with the same text', async () => {
    await fc.assert(
      fc.property(names.filter(harmless), values, (name, value) => {
        const variable = `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
        fc.pre(!value.includes('\0') && !/[-=]/.test(variable));
        fc.pre(!isOriginWithoutPort(name, value));
        // This invalid flag stops the start even if the variable is valid.
        const words = ['--heartbeat-interval=0'];
        if (name === 'heartbeat-interval') words[0] = '--election-timeout=0';
        const env = { [variable]: value };
        const said = reference(words, env);
        // If etcd accepts the variable, a later check fails. Our messages for some of those checks differ on purpose,
        // so they are not compared.
        if (said.includes(variable)) expect(ours(words, env)).toBe(said);
        else expect(ours(words, env)).not.toContain(variable);
      }),
      { numRuns: 100 },
    );
  });

  it('random types in a configuration file are refused with the same text', async () => {
    const keys = ofEtcd(ALL_FLAGS)
      .map(fileKeyOf)
      .filter((key) => key !== '');
    const yamlValues = fc.constantFrom(
      ...['5', '-1', '1.5', 'true', '"x"', '[a]', '[1]', '{a: 1}', '99999999999', '"5m"', '""'],
    );
    await fc.assert(
      fc.property(fc.constantFrom(...keys), yamlValues, (key, value) => {
        fc.pre(!key.startsWith('log') && key !== 'heartbeat-interval');
        const parts = key.split('.');
        const nested = parts
          .map(
            (part, depth) =>
              `${'  '.repeat(depth)}${part}:${depth === parts.length - 1 ? ` ${value}` : ''}`,
          )
          .join('\n');
        writeFileSync(file, `heartbeat-interval: 0\n${nested}\n`);
        const words = ['--config-file', file];
        const said = reference(words);
        // Type errors come before validation. Without a type error, this test does not care which check fails first.
        if (said.includes('unmarshal') || said.startsWith('unexpected error')) {
          expect(withoutStructs(ours(words))).toBe(withoutStructs(said));
        } else {
          expect(ours(words)).not.toContain('unmarshal');
        }
      }),
      { numRuns: 200 },
    );
  });
});
