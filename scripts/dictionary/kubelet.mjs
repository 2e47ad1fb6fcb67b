// The nodes and the status of pods, with the fields that a kubelet reports.
import { below, hex, image, pick, word } from './manifests.mjs';

const now = () => new Date().toISOString().replace(/\.\d+/, '');
const address = () => `10.${below(256)}.${below(256)}.${below(256)}`;
const digestOf = (name) => `${name.replace(/:.*/, '')}@sha256:${hex(64)}`;

export function node() {
  const name = `${word()}-${hex(5)}`;
  const labels = {
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    'kubernetes.io/arch': 'amd64',
    'beta.kubernetes.io/os': 'linux',
    'beta.kubernetes.io/arch': 'amd64',
    'node.kubernetes.io/instance-type': word(),
    'topology.kubernetes.io/region': word(),
    'topology.kubernetes.io/zone': word(),
  };
  const annotations = { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' };
  const room = { cpu: '64', memory: `${2 ** 28 + below(99_999)}Ki`, pods: '110' };
  Object.assign(room, { 'ephemeral-storage': '100Gi', 'hugepages-1Gi': '0', 'hugepages-2Mi': '0' });
  const conditions = [
    ['MemoryPressure', 'KubeletHasSufficientMemory', 'kubelet has sufficient memory available'],
    ['DiskPressure', 'KubeletHasNoDiskPressure', 'kubelet has no disk pressure'],
    ['PIDPressure', 'KubeletHasSufficientPID', 'kubelet has sufficient PID available'],
    ['Ready', 'KubeletReady', 'kubelet is posting ready status'],
  ].map(([type, reason, message]) => {
    const status = type === 'Ready' ? 'True' : 'False';
    return { type, status, reason, message, lastHeartbeatTime: now(), lastTransitionTime: now() };
  });
  const status = {
    capacity: room,
    allocatable: room,
    conditions,
    addresses: [
      { type: 'InternalIP', address: address() },
      { type: 'Hostname', address: name },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
    images: Array.from({ length: 6 }, image).map((each) => ({
      names: [digestOf(each), each],
      sizeBytes: below(1e9),
    })),
    nodeInfo: {
      machineID: hex(32),
      systemUUID: hex(32),
      bootID: hex(32),
      kernelVersion: `6.${below(12)}.0-${below(99)}-generic`,
      osImage: pick('Ubuntu 24.04 LTS', 'Debian GNU/Linux 12 (bookworm)'),
      containerRuntimeVersion: `containerd://2.${below(2)}.${below(9)}`,
      kubeletVersion: `v1.34.${below(4)}`,
      operatingSystem: 'linux',
      architecture: 'amd64',
    },
  };
  return { apiVersion: 'v1', kind: 'Node', metadata: { name, labels, annotations }, status };
}

export function nodeLease({ metadata: { name, uid } }) {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name, uid }];
  const renewTime = new Date().toISOString().replace('Z', `${100 + below(900)}Z`);
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace: 'kube-node-lease', ownerReferences },
    spec: { holderIdentity: name, leaseDurationSeconds: 40, renewTime },
  };
}

/** The status of a pod whose containers are being created, or else are running. */
export function podStatus({ metadata, spec, status }, isRunning) {
  const statusOf = (state) => (container) => ({
    name: container.name,
    image: container.image,
    imageID: isRunning ? digestOf(container.image) : '',
    ready: isRunning,
    started: isRunning,
    restartCount: 0,
    state: isRunning ? state : { waiting: { reason: 'ContainerCreating' } },
    volumeMounts: container.volumeMounts?.map(({ name, mountPath, readOnly }) => {
      return { name, mountPath, readOnly, recursiveReadOnly: readOnly && 'Disabled' };
    }),
    ...(isRunning && {
      containerID: `containerd://${hex(64)}`,
      resources: container.resources,
      allocatedResources: container.resources.requests,
      user: { linux: { uid: 0, gid: 0, supplementalGroups: [0] } },
    }),
  });
  const names = spec.containers.map(({ name }) => name).join(' ');
  const unready = {
    status: 'False',
    reason: 'ContainersNotReady',
    message: `containers with unready status: [${names}]`,
  };
  const observedGeneration = metadata.generation;
  const types = ['PodReadyToStartContainers', 'Initialized', 'Ready', 'ContainersReady'];
  const [hostIP, podIP] = [status.hostIP ?? address(), address()];
  const terminated = { exitCode: 0, reason: 'Completed', startedAt: now(), finishedAt: now() };
  return {
    observedGeneration,
    phase: isRunning ? 'Running' : 'Pending',
    conditions: types.map((type) => ({
      type,
      observedGeneration,
      lastTransitionTime: now(),
      ...(isRunning || !type.endsWith('Ready') ? { status: 'True' } : unready),
    })),
    hostIP,
    hostIPs: [{ ip: hostIP }],
    ...(isRunning && { podIP, podIPs: [{ ip: podIP }] }),
    startTime: now(),
    containerStatuses: spec.containers.map(statusOf({ running: { startedAt: now() } })),
    initContainerStatuses: spec.initContainers?.map(statusOf({ terminated })),
  };
}

export function podEvent({ metadata: { name, namespace, uid, resourceVersion }, spec }) {
  const [container] = spec.containers;
  const [reason, message] = pick(
    ['Pulling', `Pulling image "${container.image}"`],
    ['Pulled', `Container image "${container.image}" already present on machine`],
    ['Created', `Created container: ${container.name}`],
    ['Started', `Started container ${container.name}`],
    ['Killing', `Stopping container ${container.name}`],
  );
  const fieldPath = `spec.containers{${container.name}}`;
  const pod = { apiVersion: 'v1', kind: 'Pod', name, namespace, uid, resourceVersion, fieldPath };
  return {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: `${name}.${hex(16)}`, namespace },
    involvedObject: pod,
    reason,
    message,
    type: 'Normal',
    count: 1,
    firstTimestamp: now(),
    lastTimestamp: now(),
    source: { component: 'kubelet', host: spec.nodeName },
    reportingComponent: 'kubelet',
    reportingInstance: spec.nodeName,
  };
}
