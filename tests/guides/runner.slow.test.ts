/** Goal: a broken guide cannot pass. Method: give the parser and the shell small pages with one mistake each. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseGuide } from './page.js';
import { findNamespaceCommand, runBlocks } from './shell.js';

const namespace = findNamespaceCommand();
const sh = (script: string): string => `\`\`\`sh\n${script}\n\`\`\`\n`;

function run(page: string, timeoutMs = 60_000): Promise<string | undefined> {
  const env = { PATH: process.env['PATH'] ?? '' };
  return runBlocks(parseGuide(page).blocks, { namespace, env, timeoutMs });
}

it.each([
  ['Only text.', /no visible block/],
  [`<!-- test\ntrue\n-->\n<!-- not run: systemd -->\n${sh('true')}`, /no visible block/],
  [`${sh('true')}<!-- print: a -->`, /line 4: unknown marker/],
  [`${sh('true')}<!-- prints: -->`, /unknown marker/],
  [`${sh('true')}<!-- needs: etcd, luck -->`, /"luck" is not one of/],
  [`${sh('true')}<!-- not run: systemd -->`, /no block follows/],
  [`${sh('true')}<!-- not run: systemd -->\n${sh('a')}<!-- prints: a -->`, /does not follow/],
  [`${sh('true')}\`\`\`bash\nfalse\n\`\`\`\n`, /write "sh"/],
  [sh('eventually true'), /a reader does not have/],
])('rejects the page %j', (page, message) => {
  expect(() => parseGuide(page)).toThrow(message);
});

it('runs visible, hidden and indented blocks in one shell', async () => {
  const indented = sh('cat <<END\n$A$B\nEND').replace(/^(?=.)/gm, '   ');
  const page = `${sh('A=1; cat')}<!-- test\nB=2\n-->\n<!-- not run: systemd -->\n${sh('false')}${indented}<!-- prints: 12 -->`;
  expect(await run(page)).toBeUndefined();
});

it('reports the failing block, its output and the logs', async () => {
  const report = await run(sh('echo logged > a.log') + sh('expr 40 + 2; false | true') + sh(':'));
  expect(report).toMatch(/line 4 exited with 1:\nexpr.*\n.*output\n42\n.*a\.log\nlogged$/);
});

it('does not accept the output of another block', async () => {
  expect(await run(`${sh('echo a')}${sh('echo b')}<!-- prints: a -->`)).toMatch(/did not print/);
  const shown = '<!-- shows -->\n```text\nid 0123abcd  at 2\n```\n';
  expect(await run(`${sh('echo id 4567cdef at 3')}${shown}`)).toMatch(/did not print "at 2"/);
});

it('does not accept an early exit', async () => {
  expect(await run(sh('exit 0') + sh('true'))).toMatch(/line 1 exited with 0/);
});

it('stops a guide that hangs', async () => {
  expect(await run(sh('tail -f /dev/null'), 200)).toMatch(/did not finish/);
});

it('kills leftover processes', async () => {
  const report = await run(sh('timeout 600 tail -f /dev/null &\necho "pid=$!"; false'));
  const stat = `/proc/${/pid=(\d+)/.exec(report ?? '')?.[1] ?? 'self'}/stat`;
  expect(existsSync(stat) ? readFileSync(stat, 'latin1') : ') Z').toContain(') Z');
});
