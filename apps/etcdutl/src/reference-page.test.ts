/** Goal: the reference of kvutl lists every command and flag. With `KV_UPDATE_DOCS=1` the test rewrites the page. */
import { it } from 'vitest';
import { commandSections, flagTable } from '../../../scripts/test/command-reference.mjs';
import { checkPart } from '../../../scripts/test/reference-page.mjs';
import { commandTree } from './commands.js';

it('lists the commands and their flags as they are declared', () => {
  checkPart('kvutl', 'global flags', `\n${flagTable(commandTree.persistentFlags ?? [])}`);
  checkPart('kvutl', 'commands', commandSections('kvutl', commandTree));
});
