/** The rows of the embedded store. It runs in the benchmark's process, so its CPU time includes that of its client, as in an application. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { prefix as below, put, type Client } from '@kv/client';
import { ROOT } from '@kv/harness';
import { Meter } from '../meter.js';
import { callsOf, check, costOf, listOf, repeat, TXN_OPS, type Row, type Stage } from '../stage.js';

type Work = (client: Client, stage: Stage) => Promise<unknown>;

async function open({ cluster }: Stage): Promise<Client> {
  const entry = pathToFileURL(join(ROOT, 'packages/embedded/dist/index.js'));
  const { openEmbedded } = (await import(entry.href)) as {
    openEmbedded: (options: { dataDir: string; keepRevisions: number }) => Promise<Client>;
  };
  return openEmbedded({ dataDir: cluster.path('embedded'), keepRevisions: Infinity });
}

const keysOf = ({ size }: Stage): number => size / 5;

const fill: Work = (client, stage) =>
  repeat(keysOf(stage) / TXN_OPS, (batch) => {
    const { data, prefix } = stage;
    const numbers = listOf(TXN_OPS, (n) => batch * TXN_OPS + n);
    return client.kv.transact({
      then: numbers.map((n) => put(data.key(prefix, n), data.value(n))),
    });
  });

const each =
  (act: (client: Client, key: Buffer, value: Buffer) => Promise<unknown>): Work =>
  (client, stage) =>
    repeat(callsOf(stage), (n) =>
      act(client, stage.data.key(stage.prefix, n), stage.data.value(n)),
    );

const embedded = (subject: string, work: Work, before?: Work): Row => ({
  interface: 'embedded',
  subject,
  variant: '',
  scene: 'empty',
  isOursOnly: true,
  isAlone: false,
  run: async (stage) => {
    const client = await stage.shared('embedded', () => open(stage));
    await before?.(client, stage);
    return costOf(stage, new Meter(() => [process.pid]), async () => {
      await work(client, stage);
    });
  },
});

export const embeddedRows: readonly Row[] = [
  embedded(
    'put',
    each((client, key, value) => client.kv.put(key, value)),
  ),
  embedded('transact', fill),
  embedded(
    'find',
    each(async (client, key) => {
      check((await client.kv.find(key)) !== undefined, 'a key is missing');
    }),
    fill,
  ),
  embedded(
    'range',
    async (client, stage) => {
      let count = 0;
      for await (const kv of client.range(below(stage.prefix))) count += Number(kv.version === 1);
      check(count === keysOf(stage), `${count} keys`);
    },
    fill,
  ),
  embedded('delete', (client, { prefix }) => client.kv.delete(below(prefix)), fill),
  embedded('watch', async (client, stage) => {
    const startRevision = (await client.kv.get('revision')).revision + 1;
    const read = async (): Promise<void> => {
      let count = 0;
      for await (const { events } of client.watch(below(stage.prefix), { startRevision }))
        if ((count += events.length) >= keysOf(stage)) return;
    };
    await Promise.all([read(), fill(client, stage)]);
  }),
  embedded(
    'lease',
    each(async (client) => client.lease.revoke((await client.lease.grant(60)).id)),
  ),
  embedded('lock', (client, stage) =>
    repeat(callsOf(stage) / 4, async (n) => (await client.lock(`${stage.prefix}${n}`)).release()),
  ),
];
