// Runs an offline operation for each message from its parent, so that strace can be attached to a process that has loaded its modules.
import { flushCompileCache } from 'node:module';
import { defaultMemberConfig, takeOver } from '@kv/member';
import { run } from '@kv/etcdutl';

for (const name of ['restore', 'export', 'convert']) await import(`../../dist/commands/${name}.js`);
// Node writes the cache when it exits, but this process is always killed.
flushCompileCache();

async function answer(args) {
  const written = { stdout: '', stderr: '' };
  const io = {
    stdout: (text) => (written.stdout += text),
    stderr: (text) => (written.stderr += text),
  };
  const [command, dataDir, walDir] = args;
  if (command !== 'takeover') return { code: await run(args, io), ...written };
  return takeOver({ ...defaultMemberConfig, dataDir, walDir }).then(
    () => ({ code: 0, ...written }),
    (error) => ({ code: 1, stdout: '', stderr: String(error) }),
  );
}

process.on('message', async (args) => process.send(await answer(args)));
process.send('ready');
