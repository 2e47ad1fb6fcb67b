/** Finds the command that the arguments name, without letting a new command break a released abbreviation. */
import { findCommand, UnknownCommandError, type ByteString } from '@kv/cli';
import type { Command } from '../context.js';
import { memberCommand } from './table-cluster.js';
import { consoleCommand } from './table-console.js';
import { doctorCommand } from './table-doctor.js';
import { promoteCommand, trialCommand } from './table-follower.js';
import { historyCommands } from './table-history.js';
import { topCommand } from './table-top.js';
import { commandTree, envCommand } from './table.js';

/** For example, `do` has always meant `downgrade` and `u` has meant `user`. They would be ambiguous with `doctor` and `undo`. */
const NEWCOMERS = [
  consoleCommand,
  doctorCommand,
  envCommand,
  promoteCommand,
  topCommand,
  trialCommand,
  ...historyCommands,
];

type Found = ReturnType<typeof findCommand<Command>>;

/** `member p` and `member pr` have always meant `member promote`. Below the top level, an ambiguous word is no error, but finds the group. */
function withoutPrune(found: Found, args: readonly ByteString[]): Found {
  if (found.path.at(-1) !== memberCommand) return found;
  const older = memberCommand.commands?.filter(({ use }) => !use.startsWith('prune')) ?? [];
  const member = { ...memberCommand, commands: older };
  const again = findCommand({ ...commandTree, commands: [member] }, args);
  return again.path.at(-1) === member ? found : again;
}

/** Throws `UnknownCommandError`. */
export function findKvctlCommand(args: readonly ByteString[]): Found {
  try {
    return withoutPrune(findCommand(commandTree, args), args);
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
