/** Goal: an embedded store changes no setting of its application's process. Method: compare them before, while and after a store is open. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { folder, startApplication } from './support.js';

it('leaves signals, the umask, limits, the environment and the settings of V8, DNS and TLS alone', async () => {
  const root = folder();
  const code = `
    import dns from 'node:dns';
    import fs from 'node:fs';
    import https from 'node:https';
    import net from 'node:net';
    import os from 'node:os';
    import tls from 'node:tls';
    import v8 from 'node:v8';
    import { setTimeout } from 'node:timers/promises';
    const proc = (file) => (process.platform === 'linux' ? fs.readFileSync('/proc/self/' + file, 'utf8') : '');
    // The C library takes signal 33 for itself when it starts a thread, so only the first 32 are compared.
    const masks = () => proc('status').match(/^Sig(Ign|Cgt):.*/gm)?.map((line) => line.slice(-8));
    const settings = () => JSON.stringify({
      listeners: process.eventNames().map(String).filter((name) => /^SIG|^un(caught|handled)/.test(name)),
      masks: masks(),
      limits: proc('limits'),
      process: [process.umask(), process.title, process.cwd(), os.getPriority(), Error.stackTraceLimit],
      env: process.env,
      v8Flags: v8.cachedDataVersionTag(),
      network: [dns.getServers(), dns.getDefaultResultOrder(), net.getDefaultAutoSelectFamilyAttemptTimeout()],
      tls: [tls.DEFAULT_MIN_VERSION, https.globalAgent.options],
    });
    const backupDir = ${JSON.stringify(join(root, 'backup'))};
    console.log(settings());
    const client = await openEmbedded({ dataDir, flags: { 'backup-dir': backupDir, 'backup-interval': '1s' } });
    await client.kv.put('key', 'value');
    while (!fs.existsSync(backupDir)) await setTimeout(20);
    console.log(settings());
    await client.close();
    console.log(settings());`;
  const { stdout, ...ending } = await startApplication(join(root, 'data'), code).ended;
  expect(ending).toEqual({ code: 0, stderr: '' });
  const [before, ...later] = stdout
    .trim()
    .split('\n')
    .map((line): unknown => JSON.parse(line));
  expect(later).toEqual([before, before]);
}, 120_000);
