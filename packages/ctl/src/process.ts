/** Arguments and environment of this process, as bytes. */
import { hidePasswords } from '@kv/base/process-title';
import { fromText, type ByteString } from '@kv/cli';
import type { Environment } from './connect/session.js';

const REPLACEMENT = '\ufffd';

/** Returns the arguments after the script, and removes any passwords among them from the process list. */
export async function takeArguments(program: string): Promise<readonly ByteString[]> {
  const args = processArguments();
  await hidePasswords(program);
  return args;
}

/**
 * Returns the arguments after the script. Node has decoded them as UTF-8, so any that were not valid are read again
 * from the operating system.
 */
export function processArguments(): readonly ByteString[] {
  const words = process.argv.slice(2);
  if (!words.some((word) => word.includes(REPLACEMENT))) return words.map(fromText);
  return originalArguments(words.length) ?? words.map(fromText);
}

/** The last `count` arguments from the kernel; undefined where there is no procfs. */
function originalArguments(count: number): readonly ByteString[] | undefined {
  try {
    const { readFileSync } = process.getBuiltinModule('node:fs');
    const all = readFileSync('/proc/self/cmdline').toString('latin1').split('\0');
    all.pop(); // Each argument ends with a zero byte.
    return all.slice(-count);
  } catch {
    return undefined;
  }
}

export function processEnvironment(): Environment {
  const variables = new Map<string, ByteString>();
  for (const [name, value] of Object.entries(process.env)) {
    if (value !== undefined && /^(ETCD|KV)CTL_/.test(name)) variables.set(name, fromText(value));
  }
  return variables;
}
