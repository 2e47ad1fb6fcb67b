/**
 * Goal: declaring a flag is enough for its value to reach the configuration objects. Method: set each flag on the
 * command line, in the environment and in the file, and read the configuration fields that its declaration names.
 */
import { describe, expect, it } from 'vitest';
import { fileKeyOf, variableOf, type FlagSpec } from './flags/flag-spec.js';
import { ALL_FLAGS, COMMAND_FLAGS } from './flags/table.js';
import { parseConfig } from './parse-config.js';

/**
 * Returns a sample value for a flag that differs from its default, in three forms: as on the command line, as in the
 * file, and as the configuration object holds it.
 */
function sampleOf(
  flag: FlagSpec,
): readonly [text: string, yaml: string, value: unknown] | undefined {
  if (flag.type === 'string') return ['x', 'x', 'x'];
  if (flag.type === 'duration') return ['7s', '7000000000', 7000];
  if (flag.type === 'bool') {
    const value = flag.default !== 'true';
    return [String(value), String(value), value];
  }
  if (!/^(u?int|[ui]\d\d)$/.test(flag.type)) return undefined;
  const value = Number(flag.default) === 1 ? 2 : Math.max(1, Number(flag.default) - 1);
  return [String(value), String(value), value];
}

function fieldsOf(
  words: readonly string[],
  env: Record<string, string>,
  text = '',
): Record<string, unknown> {
  const found = parseConfig(words, env, () => ({ text }));
  if (found.type !== 'run') throw new Error(`not a run: ${JSON.stringify(found)}`);
  const { member, daemon } = found;
  return { member, daemon, clientTls: daemon.clientTls, peerTls: daemon.peerTls };
}

const cases = COMMAND_FLAGS.flatMap((flag) => {
  const sample = flag.convert === undefined ? sampleOf(flag) : undefined;
  if (sample === undefined) return [];
  const [text, yaml, value] = sample;
  return (['member', 'daemon', 'clientTls', 'peerTls'] as const).flatMap((target) => {
    const field = flag.fields?.[target];
    return field === undefined
      ? []
      : [{ flag, text, yaml, expected: { [target]: { [field]: value } } }];
  });
});

const FOR_TLS = { ETCD_ALLOW_PLAINTEXT: 'true' };
const FOR_CRL = { ...FOR_TLS, ETCD_TRUSTED_CA_FILE: 'ca', ETCD_PEER_TRUSTED_CA_FILE: 'ca' };

describe('the declarations', () => {
  it('carry a flag, its variable and its key in the file to the same field', () => {
    expect(cases.length).toBeGreaterThan(30);
    for (const { flag, text, yaml, expected } of cases) {
      // Alone, a TLS setting would protect nothing, and be refused.
      const beside = flag.name.endsWith('crl-file') ? FOR_CRL : FOR_TLS;
      const variables = { ...beside, [variableOf(flag.name)]: text };
      expect(fieldsOf([`--${flag.name}=${text}`], beside), flag.name).toMatchObject(expected);
      expect(fieldsOf([], variables), flag.name).toMatchObject(expected);
      if (fileKeyOf(flag) === '') continue;
      const entry = fileKeyOf(flag)
        .split('.')
        .reduceRight((inner, key) => `{ ${key}: ${inner} }`, yaml);
      const file = `{ allow-plaintext: true, ${entry.slice(1)}`;
      expect(fieldsOf(['--config-file=f'], {}, file), flag.name).toMatchObject(expected);
    }
  });

  it('use each name once, and fill each field from one flag', () => {
    const names = ALL_FLAGS.map(({ name }) => name);
    const fields = ALL_FLAGS.flatMap((flag) =>
      Object.entries(flag.fields ?? {}).map((pair) => pair.join('.')),
    );
    expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
    expect(fields.filter((field, at) => fields.indexOf(field) !== at)).toEqual([]);
  });

  it('omit a field whose flag converts to undefined', () => {
    expect(fieldsOf([], {})['daemon']).not.toHaveProperty('storageEngine');
    expect(fieldsOf(['--storage-engine=leveldb'], {})).toMatchObject({
      daemon: { storageEngine: 'leveldb' },
    });
  });

  it.each([
    ['--backup-interval=999.5ms', '--backup-interval must be at least 1s (set to 999.5ms)'],
    ['--backup-keep=0', '--backup-keep must be at least 1 (set to 0)'],
    [
      '--backup-verify-interval=1ms',
      '--backup-verify-interval must be 0 or at least 1s (set to 1ms)',
    ],
    ['--io-threads=65', '--io-threads 65: more than 64 threads help nobody'],
  ])('refuse %s', (word, error) => {
    expect(parseConfig([word], {}, () => ({ text: '' }))).toMatchObject({ problems: [{ error }] });
  });

  it.each(['--backup-interval=1s', '--backup-verify-interval=0', '--io-threads=64'])(
    'accept %s',
    (word) => {
      expect(parseConfig([word], {}, () => ({ text: '' })).type).toBe('run');
    },
  );
});
