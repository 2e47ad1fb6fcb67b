/** Reads passwords and the files of credentials, in the same way for every program and flag. */
import { refuseUtf16 } from '@kv/wire';

const readOnce = new Map<string, Buffer>();

/**
 * Reads a file anew at each call, so that a correction needs no restart. A pipe, such as `<(pass show etcd)`, yields its contents only
 * once, so those are kept for later calls. Throws the errors of the file system.
 */
export function readSecretFile(path: string | Buffer): Buffer {
  // An import of this module would slow down the start of kvctl.
  const fs = process.getBuiltinModule('node:fs');
  const known = readOnce.get(path.toString());
  if (known !== undefined) return known;
  const bytes = fs.readFileSync(path);
  if (!fs.statSync(path).isFile()) readOnce.set(path.toString(), bytes);
  return bytes;
}

function firstLineOf(text: string): { readonly password: string; readonly hasMoreText: boolean } {
  const [password = '', ...rest] = text.split(/\r?\n/).filter((line) => line !== '');
  return { password, hasMoreText: rest.some((line) => line.trim() !== '') };
}

/**
 * The password is the first line that is not empty, with any spaces in it, or '' if there is none. Throws for a file in UTF-16. Other invalid
 * bytes become U+FFFD, because clusters have been founded with that reading of a file of random bytes.
 */
export function passwordOfFile(bytes: Uint8Array): ReturnType<typeof firstLineOf> {
  refuseUtf16(bytes, 'the password file');
  return firstLineOf(new TextDecoder().decode(bytes));
}

/**
 * Logs in with the password as it is. Kubernetes fills a variable and a file from the same Secret, with any final newline, and the stored
 * password may have come from either. So a password that is rejected is tried once more as a file's, if that reading differs.
 */
export async function tryPassword<T>(
  password: string,
  logIn: (password: string) => Promise<T>,
  isWrongPassword: (error: unknown) => boolean,
): Promise<T> {
  try {
    return await logIn(password);
  } catch (error) {
    // `"$(cat FILE)"` removes the line feed of a Windows line ending, and leaves its carriage return. Put the line feed back.
    const line = passwordOfFile(Buffer.from(`${password}\n`)).password;
    if (line === password || line === '' || !isWrongPassword(error)) throw error;
    return logIn(line);
  }
}
