/** A real Kubernetes control plane on one machine, for the benchmark and for tests. */
export { ControlPlane } from './control-plane.js';
export type { ControlPlaneOptions } from './control-plane.js';
export { deploy, untilConverged } from './deployments.js';
export { KubeApiServer } from './kube-api-server.js';
export type { StoreAccess } from './kube-api-server.js';
export { portsFrom } from './ports.js';
export { PATIENT_FLAGS, ProductionCluster } from './production-cluster.js';
export { hasKubernetes } from './programs.js';
