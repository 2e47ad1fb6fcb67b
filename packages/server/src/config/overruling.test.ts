/** Goal: a playbook that owns the command line and the configuration file can overrule our refusals, and the manual says how. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { variableOf } from './flags/flag-spec.js';
import { COMMAND_FLAGS } from './flags/table.js';
import { parseConfig } from './parse-config.js';

const REFUSED = 'client-transport-security: { client-cert-auth: true, trusted-ca-file: ca }';

const parse = (text: string, variables: Record<string, string>) =>
  parseConfig(['--config-file=etcd.yaml'], variables, () => ({ text }));

it('applies an overruling variable beside a file, and no other variable', () => {
  expect(JSON.stringify(parse(REFUSED, {}))).toContain('ETCD_ALLOW_PLAINTEXT=true');
  const parsed = parse(REFUSED, { ETCD_ALLOW_PLAINTEXT: 'true', ETCD_NAME: 'other' });
  expect(parsed).toMatchObject({ type: 'run', member: { name: 'default' } });
  expect(JSON.stringify(parsed.type === 'run' && parsed.notes)).toContain('"ignored":"ETCD_NAME"');
});

it('prefers what the file says, and refuses an invalid value', () => {
  const variables = { ETCD_ALLOW_PLAINTEXT: 'true' };
  expect(parse(`${REFUSED}\nallow-plaintext: false`, variables).type).toBe('problems');
  expect(JSON.stringify(parse('name: a', { ETCD_STRICT_FOUNDING: 'no' }))).toContain(
    'invalid value',
  );
});

it('lists each such variable among the differences from etcd', () => {
  const page = readFileSync(new URL('../../../../docs/differences.md', import.meta.url), 'utf8');
  const table = /^## Overrule a refusal$(.*?)^## /ms.exec(page)?.[1];
  for (const { name } of COMMAND_FLAGS.filter((flag) => flag.overrules === true))
    expect(table).toContain(`\`${variableOf(name)}=`);
});
