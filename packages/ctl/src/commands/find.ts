/** Finds the command that the arguments name, without letting a new command break a released abbreviation. */
import { findCommand, UnknownCommandError, type ByteString } from '@kv/cli';
import type { Command } from '../context.js';
import { consoleCommand } from './table-console.js';
import { doctorCommand } from './table-doctor.js';
import { promoteCommand, trialCommand } from './table-follower.js';
import { historyCommands } from './table-history.js';
import { topCommand } from './table-top.js';
import { commandTree } from './table.js';

/** For example, `do` has always meant `downgrade` and `u` has meant `user`. They would be ambiguous with `doctor` and `undo`. */
const NEWCOMERS = [
  consoleCommand,
  doctorCommand,
  promoteCommand,
  topCommand,
  trialCommand,
  ...historyCommands,
];

/** Throws `UnknownCommandError`. */
export function findKvctlCommand(
  args: readonly ByteString[],
): ReturnType<typeof findCommand<Command>> {
  try {
    return findCommand(commandTree, args);
  } catch (error) {
    if (!(error instanceof UnknownCommandError)) throw error;
    const commands = commandTree.commands?.filter((each) => !NEWCOMERS.includes(each)) ?? [];
    try {
      return findCommand({ ...commandTree, commands }, args);
    } catch {
      // The first error also suggests the new commands.
      throw error;
    }
  }
}
