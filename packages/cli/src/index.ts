/** Parses command lines by the rules of cobra and pflag. The usage text is in `@kv/cli/usage`, so that only a run that prints it loads it. */
export { fromBytes, fromText, toBytes, toText, toTextKeepingBytes } from './bytes.js';
export type { ByteString } from './bytes.js';
export { formatDuration, NumError, parseInt64, parseUint64, quote, unquote } from './go/values.js';
export {
  findCommand,
  flagSetOf,
  HELP_FLAG_NAME,
  inheritedFlags,
  last,
  localFlags,
  nameOf,
  pathText,
  UnknownCommandError,
} from './grammar/command.js';
export type { CommandPath, CommandSpec } from './grammar/command.js';
export { FlagError, FlagSet, valueText } from './grammar/flags.js';
export type { FlagSpec } from './grammar/flags.js';
