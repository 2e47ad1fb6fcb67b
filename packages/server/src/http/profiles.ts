/**
 * `/debug/pprof/`: CPU and heap profiles, taken with V8's inspector. Both are sampling profiles, because a full heap
 * snapshot would stop the member for longer than its election timeout.
 */
import { Session } from 'node:inspector/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { withoutSecrets } from '../config/secrets.js';
import { replyText } from './answers.js';
import type { HttpHandler } from './exchange.js';

const PREFIX = '/debug/pprof/';
const SECONDS_DEFAULT = 30;
const SECONDS_MAX = 600;

interface Kind {
  readonly about: string;
  readonly file: string;
  readonly run: (session: Session, during: () => Promise<void>) => Promise<object>;
}

const KINDS: Readonly<Record<string, Kind>> = {
  profile: {
    about: 'CPU profile',
    file: 'etcd.cpuprofile',
    async run(session, during) {
      await session.post('Profiler.enable');
      await session.post('Profiler.start');
      await during();
      return (await session.post('Profiler.stop')).profile;
    },
  },
  heap: {
    about: 'allocations during that time that are still in use at its end',
    file: 'etcd.heapprofile',
    async run(session, during) {
      await session.post('HeapProfiler.startSampling');
      await during();
      return (await session.post('HeapProfiler.stopSampling')).profile;
    },
  },
};

const INDEX = [
  'V8 profiles, to be opened in the developer tools of a browser or an editor:',
  '',
  ...Object.entries(KINDS).map(([name, { about }]) => `${PREFIX}${name}?seconds=30   ${about}`),
  '',
  'This is not a Go program: it has no goroutines, and "go tool pprof" cannot read these files.',
  '',
].join('\n');

/** Returns the handler for `/debug/pprof` and the paths below it. Only one profile can be taken at a time. */
export function profilesHandler(): HttpHandler {
  let isBusy = false;
  return async ({ path, query, signal }, reply) => {
    if (path.length < PREFIX.length) {
      reply.start(307, { 'Content-Type': 'text/html; charset=utf-8', Location: PREFIX });
      reply.end(`<a href="${PREFIX}">Temporary Redirect</a>.\n\n`);
      return;
    }
    const name = path.slice(PREFIX.length);
    const kind = Object.hasOwn(KINDS, name) ? KINDS[name] : undefined;
    if (name === '') replyText(reply, 200, INDEX);
    else if (name === 'cmdline')
      replyText(reply, 200, withoutSecrets(process.argv.slice(1)).join('\0'));
    else if (kind === undefined) replyText(reply, 404, 'Unknown profile\n');
    else if (isBusy) {
      const text = 'Could not enable CPU profiling: cpu profiling already in use\n';
      replyText(reply, 500, text);
    } else {
      isBusy = true;
      try {
        const profile = await take(kind, secondsIn(query), signal);
        reply.start(200, {
          'Content-Type': 'application/octet-stream',
          'Content-Disposition': `attachment; filename="${kind.file}"`,
          'X-Content-Type-Options': 'nosniff',
        });
        reply.end(JSON.stringify(profile));
      } finally {
        isBusy = false;
      }
    }
  };
}

/** Returns the duration of the profile from the parameter `seconds`. As in Go, an invalid value selects the default. */
function secondsIn(query: string): number {
  const seconds = Number(new URLSearchParams(query).get('seconds') ?? '');
  return seconds > 0 ? Math.min(seconds, SECONDS_MAX) : SECONDS_DEFAULT;
}

async function take(kind: Kind, seconds: number, signal: AbortSignal): Promise<object> {
  const session = new Session();
  session.connect();
  try {
    return await kind.run(session, () => pause(seconds * 1000, undefined, { signal }));
  } finally {
    session.disconnect();
  }
}
