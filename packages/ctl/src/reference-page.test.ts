/** Goal: the reference of kvctl lists every command, flag and exit code. With `KV_UPDATE_DOCS=1` the tests rewrite the page. */
import { it } from 'vitest';
import { commandSections, flagTable } from '../../../scripts/test/command-reference.mjs';
import { checkDescribedTable, checkPart } from '../../../scripts/test/reference-page.mjs';
import { commandTree } from './commands/table.js';
import { ExitCode } from './exit.js';

it('lists the commands and their flags as they are declared', () => {
  checkPart('kvctl', 'global flags', `\n${flagTable(commandTree.persistentFlags ?? [])}`);
  checkPart('kvctl', 'commands', commandSections('kvctl', commandTree));
});

it('describes every exit code', () => {
  const rows = Object.values(ExitCode).map((value) => [String(value)]);
  checkDescribedTable('kvctl', 'exit codes', ['Code', 'Meaning'], rows);
});
