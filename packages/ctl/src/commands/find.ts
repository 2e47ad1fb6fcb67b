/** Finds the command that the arguments name, without letting a new command break a released abbreviation. */
import { findCommand, UnknownCommandError, type ByteString } from '@kv/cli';
import type { Command } from '../context.js';
import { doctorCommand } from './table-doctor.js';
import { commandTree } from './table.js';

/** `do` has always meant `downgrade`, and would be ambiguous with `doctor`. */
const NEWCOMERS = [doctorCommand];

/** Throws `UnknownCommandError`. */
export function findKvctlCommand(
  args: readonly ByteString[],
): ReturnType<typeof findCommand<Command>> {
  try {
    return findCommand(commandTree, args);
  } catch (error) {
    if (!(error instanceof UnknownCommandError)) throw error;
    const commands = commandTree.commands?.filter((each) => !NEWCOMERS.includes(each)) ?? [];
    return findCommand({ ...commandTree, commands }, args);
  }
}
