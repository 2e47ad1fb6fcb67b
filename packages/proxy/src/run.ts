/** Starts a proxy from the arguments after `etcd`. */
import { FlagError, findCommand, flagSetOf, last, type CommandPath } from '@kv/cli';
import { usageText } from '@kv/cli/usage';
import { commandTree } from './commands.js';
import { ProxyError } from './errors.js';
import type { ProxyPorts, RunningProxy, StartProxy } from './ports.js';

const FAILURE = 1;

/** Resolves with the running proxy, or with an exit code if none was started. Never rejects. */
export async function runProxy(
  words: readonly string[],
  ports: ProxyPorts,
): Promise<RunningProxy | number> {
  const { path, args } = find(words);
  const flags = flagSetOf(path);
  try {
    flags.parse(args);
    if (flags.bool('help') || last(path).load === undefined) {
      ports.stdout(`${last(path).short}\n\n${usageText(path)}`);
      return 0;
    }
    const start: StartProxy =
      path[1] === commandTree.commands?.[0]
        ? (await import('./tcp/start.js')).startGateway
        : (await import('./grpc/start.js')).startGrpcProxy;
    return await start(flags, ports);
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error);
    if (error instanceof FlagError) ports.stderr(`Error: ${text}\n${usageText(path)}\n${text}`);
    else if (error instanceof ProxyError && error.stream === 'stdout') ports.stdout(text);
    else ports.stderr(`${text}\n`);
    return FAILURE;
  }
}

/** Unlike the other tools of etcd, the daemon does not complete the names of commands. */
function find(words: readonly string[]): { path: CommandPath; args: readonly string[] } {
  const found = findCommand(commandTree, words);
  const group = found.path[1];
  if (group === undefined || words.includes('start')) return found;
  return { path: [commandTree, group], args: words.slice(1) };
}
