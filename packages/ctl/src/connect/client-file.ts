/** Reads `client.env`, in which `kvutl cluster` records how to reach a cluster. Everything here is text, not bytes. */
import { CLIENT_FILE, parseClientFile, type ClientFile } from '@kv/base/client-file';
import { errnoText } from '../go/errno.js';

const fs = process.getBuiltinModule('node:fs');
const paths = process.getBuiltinModule('node:path');

/** `folder` is that of a cluster or of one of its users. */
export function readClientFile(folder: string): ClientFile {
  const path = paths.join(folder, CLIENT_FILE);
  let bytes: Buffer;
  try {
    bytes = fs.readFileSync(path);
  } catch (cause) {
    throw new Error(`open ${path}: ${errnoText(cause)}`, { cause });
  }
  return parseClientFile(bytes, folder);
}

export const hasClientFile = (folder: string): boolean =>
  folder !== '' && fs.existsSync(paths.join(folder, CLIENT_FILE));
