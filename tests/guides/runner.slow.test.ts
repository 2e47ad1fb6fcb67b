/** Goal: a broken guide cannot pass. Method: give the parser and the shell small pages with one mistake each. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseGuide } from './page.js';
import { findNamespaceCommand, runBlocks } from './shell.js';

const namespace = findNamespaceCommand();
const sh = (script: string): string => `\`\`\`sh\n${script}\n\`\`\`\n`;
const shows = (text: string, marker = 'shows'): string =>
  `<!-- ${marker} -->\n\`\`\`text\n${text}\n\`\`\`\n`;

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
  [`${sh('true')}\`\`\`text\na\n\`\`\`\n`, /nothing checks this output/],
  [sh('false || true'), /use the marker "fails"/],
  [`<!-- fails -->\n${sh('false')}`, /"fails" does not follow/],
  [`${sh('false')}<!-- fails -->`, /needs "shows" or "prints"/],
  [`${sh('true &&\n  false')}<!-- fails -->`, /must be on one line/],
  [`${sh('true')}${shows('a')}${shows('b')}`, /shows its output already/],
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
  expect(await run(sh('echo a') + sh('echo b') + shows('a'))).toMatch(/did not print "a"/);
});

it("compares shown output, with the reader's folder in place of the real one", async () => {
  const page = sh('echo "m2 in $PWD"') + shows('m1 in /home/you', 'shows, varying: m[123]');
  expect(await run(page)).toBeUndefined();
});

it('goes on in the same shell after an expected failure, and stops at the next one', async () => {
  const failing = `${sh('A=1\necho refused && (exit 6)    # why')}<!-- fails -->\n${shows('refused')}`;
  expect(await run(failing + sh('echo $A') + shows('1'))).toBeUndefined();
  expect(await run(failing + sh('false\ntrue'))).toMatch(/line 10 exited with 1/);
});

it('accepts only the failure of the last command of a block that must fail', async () => {
  const markers = '<!-- fails -->\n<!-- prints: refused -->';
  expect(await run(sh('echo refused') + markers)).toMatch(/The last command succeeded/);
  expect(await run(sh('echo refused\n(exit 3)\nfalse') + markers)).toMatch(/exited with 3/);
  expect(await run(sh('misspelled') + markers)).toMatch(/did not print "refused"/);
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
