/**
 * The names of the fields of common Kubernetes objects. Kubernetes never reuses a field number, so a newer version only adds fields, and
 * those are shown by number.
 *
 * A field is written `number:name`, followed by `=Type` unless it is a string or a number, and by `[]` if it is repeated or `{}` if it is a
 * map. A type without an entry here is decoded by `kubernetes.ts`. A field named `...` is inlined. A `?` marks a field that is always
 * encoded, and whose zero value means that it is not set.
 */

const OBJECT = '1:metadata=ObjectMeta';
const withSpec = (name: string): string => `${OBJECT} 2:spec=${name}Spec 3:status=${name}Status`;
const BINDING = `${OBJECT} 2:subjects=Subject[] 3:roleRef=RoleRef`;

/** By API group and kind. The core group has no name. */
export const KINDS: Readonly<Record<string, string>> = {
  '/ConfigMap': `${OBJECT} 2:data{} 3:binaryData=Size{} 4:immutable=Bool`,
  '/Event': `${OBJECT} 2:involvedObject=ObjectReference 3:reason 4:message 5:source=EventSource 6:firstTimestamp=Time 7:lastTimestamp=Time 8:count? 9:type 10:eventTime=Time 12:action 13:related=ObjectReference 14:reportingComponent 15:reportingInstance`,
  '/Namespace': withSpec('Namespace'),
  '/Pod': withSpec('Pod'),
  '/Secret': `${OBJECT} 2:data=Size{} 3:type 5:immutable=Bool`,
  '/Service': `${OBJECT} 2:spec=ServiceSpec`,
  'apps/Deployment': withSpec('Deployment'),
  'apps/ReplicaSet': withSpec('ReplicaSet'),
  'coordination.k8s.io/Lease': `${OBJECT} 2:spec=LeaseSpec`,
  'rbac.authorization.k8s.io/ClusterRole': `${OBJECT} 2:rules=PolicyRule[]`,
  'rbac.authorization.k8s.io/ClusterRoleBinding': BINDING,
  'rbac.authorization.k8s.io/Role': `${OBJECT} 2:rules=PolicyRule[]`,
  'rbac.authorization.k8s.io/RoleBinding': BINDING,
};

export const ANY_KIND: string = OBJECT;

export const MESSAGES: Readonly<Record<string, string>> = {
  ObjectMeta:
    '1:name 2:generateName 3:namespace 4:selfLink 5:uid 6:resourceVersion 7:generation? 8:creationTimestamp=Time 9:deletionTimestamp=Time 10:deletionGracePeriodSeconds 11:labels{} 12:annotations{} 13:ownerReferences=OwnerReference[] 14:finalizers[] 17:managedFields=Hidden',
  OwnerReference: '1:kind 3:name 4:uid 5:apiVersion 6:controller=Bool 7:blockOwnerDeletion=Bool',
  LabelSelector: '1:matchLabels{} 2:matchExpressions=Requirement[]',
  Requirement: '1:key 2:operator 3:values[]',
  ObjectReference: '1:kind 2:namespace 3:name 4:uid 5:apiVersion 6:resourceVersion 7:fieldPath',
  Named: '1:name',
  EventSource: '1:component 2:host',
  NamespaceSpec: '1:finalizers[]',
  NamespaceStatus: '1:phase',
  LeaseSpec:
    '1:holderIdentity 2:leaseDurationSeconds 3:acquireTime=Time 4:renewTime=Time 5:leaseTransitions',
  PolicyRule: '1:verbs[] 2:apiGroups[] 3:resources[] 4:resourceNames[] 5:nonResourceURLs[]',
  Subject: '1:kind 2:apiGroup 3:name 4:namespace',
  RoleRef: '1:apiGroup 2:kind 3:name',
  ServiceSpec:
    '1:ports=ServicePort[] 2:selector{} 3:clusterIP 4:type 5:externalIPs[] 7:sessionAffinity 8:loadBalancerIP 10:externalName 11:externalTrafficPolicy 12:healthCheckNodePort? 13:publishNotReadyAddresses=Bool? 17:ipFamilyPolicy 18:clusterIPs[] 19:ipFamilies[] 22:internalTrafficPolicy',
  ServicePort: '1:name 2:protocol 3:port 4:targetPort=IntOrString 5:nodePort? 6:appProtocol',
  DeploymentSpec:
    '1:replicas 2:selector=LabelSelector 3:template=PodTemplate 4:strategy=Strategy 5:minReadySeconds? 6:revisionHistoryLimit 7:paused=Bool? 9:progressDeadlineSeconds',
  Strategy: '1:type 2:rollingUpdate=RollingUpdate',
  RollingUpdate: '1:maxUnavailable=IntOrString 2:maxSurge=IntOrString',
  DeploymentStatus:
    '1:observedGeneration? 2:replicas? 3:updatedReplicas? 4:availableReplicas? 5:unavailableReplicas? 6:conditions=DeploymentCondition[] 7:readyReplicas? 8:collisionCount',
  DeploymentCondition:
    '1:type 2:status 4:reason 5:message 6:lastUpdateTime=Time 7:lastTransitionTime=Time',
  ReplicaSetSpec: '1:replicas 2:selector=LabelSelector 3:template=PodTemplate 4:minReadySeconds?',
  ReplicaSetStatus:
    '1:replicas 2:fullyLabeledReplicas? 3:observedGeneration? 4:readyReplicas? 5:availableReplicas?',
  PodTemplate: `${OBJECT} 2:spec=PodSpec`,
  PodSpec:
    '1:volumes=Volume[] 2:containers=Container[] 3:restartPolicy 4:terminationGracePeriodSeconds 5:activeDeadlineSeconds 6:dnsPolicy 7:nodeSelector{} 8:serviceAccountName 9:serviceAccount 10:nodeName 11:hostNetwork=Bool? 12:hostPID=Bool? 13:hostIPC=Bool? 14:securityContext=Message 15:imagePullSecrets=Named[] 16:hostname 17:subdomain 18:affinity=Message 19:schedulerName 20:initContainers=Container[] 21:automountServiceAccountToken=Bool 22:tolerations=Toleration[] 24:priorityClassName 25:priority 30:enableServiceLinks=Bool 31:preemptionPolicy',
  Volume: '1:name 2:...=Message',
  Toleration: '1:key 2:operator 3:value 4:effect 5:tolerationSeconds',
  Container:
    '1:name 2:image 3:command[] 4:args[] 5:workingDir 6:ports=ContainerPort[] 7:env=EnvVar[] 8:resources=Resources 9:volumeMounts=VolumeMount[] 10:livenessProbe=Message 11:readinessProbe=Message 13:terminationMessagePath 14:imagePullPolicy 15:securityContext=Message 16:stdin=Bool? 17:stdinOnce=Bool? 18:tty=Bool? 20:terminationMessagePolicy',
  ContainerPort: '1:name 2:hostPort? 3:containerPort 4:protocol 5:hostIP',
  EnvVar: '1:name 2:value 3:valueFrom=Message',
  Resources: '1:limits=Quantity{} 2:requests=Quantity{}',
  VolumeMount: '1:name 2:readOnly=Bool? 3:mountPath 4:subPath',
  PodStatus:
    '1:phase 2:conditions=PodCondition[] 3:message 4:reason 5:hostIP 6:podIP 7:startTime=Time 8:containerStatuses=ContainerStatus[] 9:qosClass',
  PodCondition: '1:type 2:status 3:lastProbeTime=Time 4:lastTransitionTime=Time 5:reason 6:message',
  ContainerStatus:
    '1:name 2:state=Message 3:lastState=Message 4:ready=Bool 5:restartCount 6:image 7:imageID 8:containerID',
};
