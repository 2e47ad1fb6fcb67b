/** Internal entry point. The entry point `@kv/ctl/grammar`, for programs with commands of their own: the parser of `@kv/cli`, shell completion, tables, the export format, and `client.env`. */
export { parseVariables } from '@kv/base/client-file';
export {
  findCommand,
  FlagError,
  flagSetOf,
  fromText,
  last,
  pathText,
  toText,
  UnknownCommandError,
} from '@kv/cli';
export type { CommandPath, CommandSpec, FlagSet, FlagSpec } from '@kv/cli';
export { usageText } from '@kv/cli/usage';
export { writeExport } from './changes/export-format.js';
export { parsePoint, POINT_FORMS } from './changes/point.js';
export { spanOfPrefix } from './changes/store.js';
export { propose } from './completion/propose.js';
export { completionScript } from './completion/scripts.js';
export { hasClientFile, readClientFile } from './connect/client-file.js';
export { clearProgress, Progress } from './print/progress.js';
export { table } from './print/table.js';
