// Records samples for `build.mjs`: it deploys made-up applications, and saves values that the API server stored for them.
//
//   NODE_EXTRA_CA_CERTS=apiserver.crt node scripts/dictionary/record.mjs API_URL TOKEN STORE_URL FOLDER
//
// Use a new control plane without nodes that you can throw away. It needs a controller manager and a scheduler, and a store without TLS.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { node, nodeLease, podEvent, podStatus } from './kubelet.mjs';
import { application, below, customResource, pick, word } from './manifests.mjs';

const [api, token, store, folder] = process.argv.slice(2);
if (folder === undefined) throw new Error('usage: record.mjs API_URL TOKEN STORE_URL FOLDER');

const NODES = 4;
const NAMESPACES = 40;
const APPLICATIONS_PER_NAMESPACE = 5;
/** The most samples of each resource. They weigh the resources roughly as the history of a cluster does. */
const SAMPLES_MAX = { pods: 400, events: 200, leases: 100, replicasets: 60, deployments: 60 };
const OTHER_SAMPLES_MAX = 20;

/** The API server names the manager of a field after the client's user agent. */
async function request(agent, method, path, body, type = 'application/json') {
  const headers = { authorization: `Bearer ${token}`, 'content-type': type, 'user-agent': agent };
  const response = await fetch(api + path, { method, headers, body: JSON.stringify(body) });
  const result = await response.json();
  if (!response.ok) throw new Error(`${method} ${path}: ${result.message}`);
  return result;
}

function pathOf({ apiVersion, kind, metadata: { namespace } }) {
  const plural = kind.toLowerCase() + (kind.endsWith('s') ? 'es' : 's');
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${plural}`;
}

const create = (agent, object) => request(agent, 'POST', pathOf(object), object);

function apply(agent, object) {
  const path = `${pathOf(object)}/${object.metadata.name}?fieldManager=${agent}`;
  return request(agent, 'PATCH', path, object, 'application/apply-patch+yaml');
}

function deploy(object) {
  if (object.metadata.annotations !== undefined) return create('helm', object);
  if (below(2) === 0) return apply(pick('kubectl', 'kustomize-controller'), object);
  const applied = `${JSON.stringify(object)}\n`;
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': applied };
  const metadata = { ...object.metadata, annotations };
  return create('kubectl-client-side-apply', { ...object, metadata });
}

/** Starts the pods that have a node. */
async function startPods() {
  const selector = encodeURIComponent('status.phase=Pending,spec.nodeName!=');
  const { items } = await request('kubelet', 'GET', `/api/v1/pods?fieldSelector=${selector}`);
  for (let pod of items) {
    const path = `/api/v1/namespaces/${pod.metadata.namespace}/pods/${pod.metadata.name}/status`;
    for (const isRunning of [false, true]) {
      const patch = { status: podStatus(pod, isRunning) };
      pod = await request(
        'kubelet',
        'PATCH',
        path,
        patch,
        'application/strategic-merge-patch+json',
      );
    }
    await create('kubelet', podEvent(pod));
  }
}

/** Returns all values that the store has had up to now, by resource. */
async function history() {
  const post = (path, body) => fetch(store + path, { method: 'POST', body: JSON.stringify(body) });
  const { header } = await (await post('/v3/maintenance/status', {})).json();
  const base64 = (text) => Buffer.from(text).toString('base64');
  const range = { key: base64('/registry/'), range_end: base64('/registry0'), start_revision: 1 };
  const watch = await post('/v3/watch', { create_request: range });
  const input = Readable.fromWeb(watch.body);
  const resources = new Map();
  for await (const line of createInterface({ input })) {
    const events = JSON.parse(line).result.events ?? [];
    for (const { kv } of events.filter((event) => event.kv.value !== undefined)) {
      const resource = Buffer.from(kv.key, 'base64').toString().split('/')[2];
      if (!resources.has(resource)) resources.set(resource, []);
      resources.get(resource).push(Buffer.from(kv.value, 'base64'));
    }
    if (Number(events.at(-1)?.kv.mod_revision) >= Number(header.revision)) break;
  }
  input.destroy();
  return resources;
}

await create('kubectl-create', customResource);
const nodes = [];
for (let n = 0; n < NODES; n++) nodes.push(await create('kubelet', node()));
for (const each of nodes) await create('kubelet', nodeLease(each));
for (let n = 0; n < NAMESPACES; n++) {
  const name = `${word()}-${word()}`;
  await create('kubectl-create', { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  for (let count = 0; count < APPLICATIONS_PER_NAMESPACE; count++) {
    for (const object of application(name)) await deploy(object);
  }
  for (const lease of nodes.map(nodeLease)) {
    const path = `${pathOf(lease)}/${lease.metadata.name}`;
    await request('kubelet', 'PATCH', path, lease, 'application/merge-patch+json');
  }
  await startPods();
}
// The controllers and the scheduler need a moment for the last applications.
await sleep(20_000);
await startPods();

mkdirSync(folder, { recursive: true });
for (const [resource, all] of await history()) {
  // The certificate of this cluster is in every namespace, and of no use to another cluster.
  const values = all.filter((value) => !value.includes('BEGIN CERTIFICATE'));
  const count = Math.min(values.length, SAMPLES_MAX[resource] ?? OTHER_SAMPLES_MAX);
  for (let n = 0; n < count; n++) {
    const [value] = values.splice(below(values.length), 1);
    writeFileSync(join(folder, `${resource}-${n}`), value);
  }
  console.log(`${resource}: ${count} samples`);
}
