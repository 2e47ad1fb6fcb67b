/** The driver of npm's package `etcd3`, with its default handling of faults. `NODE_PATH` leads to the package. */
import { once, type EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Session } from '../protocol.js';
import { drive, job } from './node-driver.js';

interface Request {
  options(options: { deadline: number }): { exec(): Promise<unknown> };
}

/** The part of the library that the driver uses. */
interface Etcd3 {
  put(key: string): { value(value: string): Request };
  get(key: string): Request;
  lease(seconds: number): EventEmitter & { revoke(): Promise<void> };
  watch(): { key(key: string): { watcher(): EventEmitter & { cancel(): Promise<void> } } };
  close(): void;
}

const library = createRequire(import.meta.url)('etcd3') as {
  Etcd3: new (options: object) => Etcd3;
};

function open(hosts: readonly string[]): Etcd3 {
  const [rootCertificate, certChain, privateKey] = [
    job.tls.authorityFile,
    job.tls.certFile,
    job.tls.keyFile,
  ].map((file) => readFileSync(file));
  return new library.Etcd3({ hosts, credentials: { rootCertificate, certChain, privateKey } });
}

/** The library chooses a random member for a stream. So the driver opens streams until `event` comes from the wanted member. */
async function isOn({ memberId }: Session, stream: EventEmitter, event: string): Promise<boolean> {
  const [{ header }] = (await once(stream, event)) as [{ header: { member_id: string } }];
  return memberId === '' || header.member_id === memberId;
}

await drive({
  connect(urls) {
    const client = open(urls);
    const send = (request: Request): Promise<unknown> =>
      request.options({ deadline: Date.now() + job.limitMs }).exec();
    return Promise.resolve([
      () => send(client.put(job.requestKey).value('value')),
      () => send(client.get(job.requestKey)),
    ]);
  },
  async startSession(session, report) {
    const client = open(session.urls);
    let lease = client.lease(job.leaseSeconds);
    while (!(await isOn(session, lease, 'keepaliveSucceeded'))) {
      await lease.revoke();
      lease = client.lease(job.leaseSeconds);
    }
    const pass = (from: EventEmitter, event: string, kind: Parameters<typeof report>[0]): void => {
      from.on(event, (detail: unknown) => {
        report(kind, detail);
      });
    };
    pass(lease, 'keepaliveSucceeded', 'renewed');
    pass(lease, 'lost', 'leaseLost');
    for (;;) {
      // All watches of a client share one stream.
      const watching = open(session.urls);
      const watcher = watching.watch().key(job.watchKey).watcher();
      if (await isOn(session, watcher, 'connected')) {
        pass(watcher, 'put', 'event');
        pass(watcher, 'error', 'watchEnded');
        pass(watcher, 'end', 'watchEnded');
        return;
      }
      await watcher.cancel();
      watching.close();
    }
  },
});
