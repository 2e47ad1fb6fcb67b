/** Goal: `backup status` prints the members' responses correctly. Method: local servers that respond as members do. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Io } from '../src/io.js';
import { run } from '../src/run.js';

const status = {
  target: '/mnt/backup/1f',
  isWriter: true,
  backup: { revision: '9007199254740993', time: '2030-01-31T12:00:00.000Z' },
  trial: null,
  error: '',
};

let servers: readonly Server[];
let endpoints: readonly string[];
beforeAll(async () => {
  const answers = [JSON.stringify(status), undefined];
  servers = answers.map((answer) =>
    createServer((request, response) => {
      const isFound = request.url === '/backup' && answer !== undefined;
      response.writeHead(isFound ? 200 : 404).end(answer);
    }),
  );
  endpoints = await Promise.all(
    servers.map(
      (server) =>
        new Promise<string>((resolve) => {
          server.listen(0, '127.0.0.1', () => {
            resolve(`127.0.0.1:${(server.address() as AddressInfo).port}`);
          });
        }),
    ),
  );
});
afterAll(() => {
  for (const server of servers) server.close();
});

async function ask(...args: readonly string[]) {
  const written = { stdout: '', stderr: '' };
  const io = {
    stdout: (bytes: string) => (written.stdout += bytes),
    stderr: (bytes: string) => (written.stderr += bytes),
  } as unknown as Io;
  const code = await run(['backup', 'status', ...args], new Map(), io);
  return { code, ...written };
}

it('is a line, a row or a member of a list for each endpoint', async () => {
  const [endpoint = ''] = endpoints;
  const row = [endpoint, 'true', status.backup.revision, status.backup.time, '', '', ''];
  expect(await ask('--endpoints', endpoint)).toEqual({
    code: 0,
    stdout: `${row.join(', ')}\n`,
    stderr: '',
  });
  const table = await ask('--endpoints', endpoint, '-w', 'table');
  expect(Buffer.from(table.stdout, 'latin1').toString()).toContain('│ BACKUP REVISION  │');
  const json = await ask('--endpoints', endpoint, '-w', 'json');
  expect(json.stdout).toBe(
    `[{"endpoint":"${endpoint}","target":"/mnt/backup/1f","isWriter":true,` +
      '"backup":{"revision":9007199254740993,"time":"2030-01-31T12:00:00.000Z"},"trial":null,"error":""}]\n',
  );
});

it('names a member that keeps no backup, and shows the others', async () => {
  const { code, stdout, stderr } = await ask('--endpoints', endpoints.join(','));
  expect(code).toBe(1);
  expect(stdout.split('\n')).toHaveLength(2);
  expect(stderr).toContain(
    `${endpoints[1]} (it has no continuous backup: start it with --backup-dir)`,
  );
});

it('asks at the URL of --http-urls', async () => {
  const [withBackup, without] = endpoints;
  const result = await ask(`--endpoints=${without}`, `--http-urls=${without}=${withBackup}`);
  expect(result).toMatchObject({ code: 0, stderr: '' });
});
