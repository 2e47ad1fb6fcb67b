/**
 * Goal: an operator who searches the troubleshooting guide for a message finds it. Method: look for each message of the guide's tables in
 * the sources, so that rewording a message fails here until the guide follows.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { files } from './documents.js';
import { root } from './workspace.js';

const SOURCE = /^(?:(?:apps|packages)\/[^/]+|proto)\/src\/.*(?<!\.test)\.ts$/;
const COMMENT_LINE = /^ *(?:\/\/|\/?\*).*$/gm;

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Returns the fixed parts of the messages in the first column of each table that is headed `Message`. */
function quotedMessages(page: string): readonly string[] {
  return [...page.matchAll(/^\| Message .*\n(?:\|.*\n)+/gm)]
    .flatMap(([table]) => table.match(/^\|[^|]*/gm) ?? [])
    .flatMap((cell) => cell.match(/`[^`]+`/g) ?? [])
    .flatMap((span) => span.slice(1, -1).split('…'))
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

it('the troubleshooting guide quotes only messages that occur in the sources', () => {
  const messages = quotedMessages(read('docs/guides/troubleshoot.md'));
  const sources = [...files]
    .filter((path) => SOURCE.test(path) && !path.includes('/testing/'))
    .map((path) => read(path).replace(COMMENT_LINE, ''))
    .join('\n');
  expect(messages).toContain('etcdserver: no leader');
  expect(messages.filter((message) => !sources.includes(message))).toEqual([]);
});
