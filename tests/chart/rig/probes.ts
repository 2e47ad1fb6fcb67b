/** Runs the probes of a container, with the periods, timeouts and thresholds that the pod asks for. */
import { once } from 'node:events';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Container } from './container.js';
import type { ContainerSpec, Probe } from './objects.js';

export interface Probed {
  readonly spec: ContainerSpec;
  readonly container: Container;
  readonly address: string;
  /** Aborts when the container has exited. */
  readonly signal: AbortSignal;
  onReadiness(isReady: boolean): void;
  /** The startup or the liveness probe has failed, so the container must be restarted. */
  onDead(): void;
}

async function passes({ spec, container, address }: Probed, probe: Probe): Promise<boolean> {
  const { exec, httpGet, tcpSocket } = probe;
  const signal = AbortSignal.timeout(1000 * probe.timeoutSeconds);
  if (exec !== undefined) {
    const timedOut = once(signal, 'abort').then(() => ({ code: -1 }));
    return (await Promise.race([container.exec(exec.command), timedOut])).code === 0;
  }
  const named = (httpGet ?? tcpSocket)?.port;
  const port = spec.ports?.find(({ name }) => name === named)?.containerPort ?? Number(named);
  if (httpGet === undefined) {
    const socket = connect({ host: address, port, signal });
    await once(socket, 'connect');
    socket.destroy();
    return true;
  }
  const get = httpGet.scheme === 'HTTPS' ? getHttps : getHttp;
  const target = { host: address, port, path: httpGet.path };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ ...target, signal, agent: false, rejectUnauthorized: false }, resolve).on(
      'error',
      reject,
    );
  });
  return (response.resume().statusCode ?? 500) < 400;
}

/** Yields true after each success, and false after each failure from the threshold on. */
async function* verdicts(probed: Probed, probe: Probe): AsyncGenerator<boolean> {
  const { signal } = probed;
  await delay(1000 * (probe.initialDelaySeconds ?? 0), undefined, { signal });
  for (let failures = 0; ;) {
    failures = (await passes(probed, probe).catch(() => false)) ? 0 : failures + 1;
    signal.throwIfAborted();
    if (failures === 0 || failures >= probe.failureThreshold) yield failures === 0;
    await delay(1000 * probe.periodSeconds, undefined, { signal });
  }
}

async function watchReadiness(probed: Probed): Promise<void> {
  const probe = probed.spec.readinessProbe;
  for await (const isReady of probe === undefined ? [true] : verdicts(probed, probe)) {
    probed.onReadiness(isReady);
  }
}

async function watchLiveness(probed: Probed): Promise<void> {
  const probe = probed.spec.livenessProbe;
  if (probe === undefined) return;
  for await (const isAlive of verdicts(probed, probe)) if (!isAlive) break;
  probed.onDead();
}

/** Resolves when there is nothing more to probe. */
export async function runProbes(probed: Probed): Promise<void> {
  const { startupProbe } = probed.spec;
  try {
    if (
      startupProbe !== undefined &&
      (await verdicts(probed, startupProbe).next()).value !== true
    ) {
      probed.onDead();
      return;
    }
    await Promise.all([watchReadiness(probed), watchLiveness(probed)]);
  } catch (error) {
    if (!probed.signal.aborted) throw error;
  }
}
