# Objects of many kinds for kubernetes-values.release.test.ts. Their fields cover each rule by which protobuf and JSON differ.
apiVersion: v1
kind: List
items:
  - {
      apiVersion: v1,
      kind: ServiceAccount,
      metadata: &meta { name: a, labels: { a: '' } },
      automountServiceAccountToken: false,
    }
  - {
      apiVersion: v1,
      kind: ConfigMap,
      metadata: *meta,
      data: { text: "grün\n", empty: '' },
      binaryData: { bytes: AP8= },
    }
  - { apiVersion: v1, kind: Secret, metadata: *meta, stringData: { password: made-up, empty: '' } }
  - apiVersion: v1
    kind: Pod
    metadata: *meta
    spec:
      terminationGracePeriodSeconds: 9007199254740993
      volumes: [{ name: v, configMap: { name: a } }, { name: w, emptyDir: { sizeLimit: 1536Mi } }]
      containers:
        - name: a
          image: example.test/a
          envFrom: [{ secretRef: { name: a, optional: false } }]
          resources: { requests: { cpu: 0.1, memory: 1e9 } }
          readinessProbe: { httpGet: { port: http } }
          livenessProbe: { tcpSocket: { port: 80 } }
      securityContext: { runAsUser: 0, supplementalGroups: [0, 7] }
  - apiVersion: v1
    kind: PodTemplate
    metadata: *meta
    template: &template
      metadata: { labels: &labels { app: a } }
      spec: { containers: [{ name: a, image: example.test/a }] }
  - { apiVersion: v1, kind: ReplicationController, metadata: *meta, spec: { template: *template } }
  - {
      apiVersion: v1,
      kind: Service,
      metadata: *meta,
      spec: { type: NodePort, ports: [{ port: 80, targetPort: http }] },
    }
  - {
      apiVersion: v1,
      kind: Endpoints,
      metadata: *meta,
      subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ port: 80 }] }],
    }
  - {
      apiVersion: v1,
      kind: Node,
      metadata: *meta,
      spec: { taints: [{ key: a, effect: NoSchedule }] },
    }
  - {
      apiVersion: v1,
      kind: Event,
      metadata: *meta,
      involvedObject: { kind: Pod, name: a, namespace: default },
      firstTimestamp: '1969-12-31T23:59:59Z',
    }
  - {
      apiVersion: v1,
      kind: PersistentVolume,
      metadata: *meta,
      spec:
        {
          capacity: { storage: 1Gi },
          accessModes: [ReadWriteOnce],
          csi: { driver: a, volumeHandle: a },
          claimRef: { name: a, namespace: default, uid: old },
        },
    }
  - {
      apiVersion: v1,
      kind: PersistentVolumeClaim,
      metadata: *meta,
      spec:
        {
          storageClassName: '',
          accessModes: [ReadWriteOnce],
          resources: { requests: { storage: 1Gi } },
        },
    }
  - {
      apiVersion: v1,
      kind: ResourceQuota,
      metadata: *meta,
      spec: { hard: { count/a.example.test: 5 } },
    }
  - {
      apiVersion: v1,
      kind: LimitRange,
      metadata: *meta,
      spec: { limits: [{ type: Container, max: { cpu: 2 } }] },
    }
  - {
      apiVersion: apps/v1,
      kind: Deployment,
      metadata: *meta,
      spec: &workload { selector: &selector { matchLabels: *labels }, template: *template },
    }
  - {
      apiVersion: apps/v1,
      kind: ReplicaSet,
      metadata: *meta,
      spec: { replicas: 0, selector: *selector, template: *template },
    }
  - { apiVersion: apps/v1, kind: DaemonSet, metadata: *meta, spec: *workload }
  - { apiVersion: apps/v1, kind: StatefulSet, metadata: *meta, spec: *workload }
  - {
      apiVersion: apps/v1,
      kind: ControllerRevision,
      metadata: *meta,
      revision: 0,
      data: { spec: { a: [1, null] } },
    }
  - {
      apiVersion: batch/v1,
      kind: Job,
      metadata: *meta,
      spec:
        &job { template: { spec: { restartPolicy: Never, containers: [{ name: a, image: a }] } } },
    }
  - {
      apiVersion: batch/v1,
      kind: CronJob,
      metadata: *meta,
      spec: { schedule: '@daily', jobTemplate: { spec: *job } },
    }
  - {
      apiVersion: autoscaling/v2,
      kind: HorizontalPodAutoscaler,
      metadata: *meta,
      spec: { maxReplicas: 2, scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: a } },
    }
  - {
      apiVersion: policy/v1,
      kind: PodDisruptionBudget,
      metadata: *meta,
      spec: { minAvailable: 50%, selector: {} },
    }
  - {
      apiVersion: coordination.k8s.io/v1,
      kind: Lease,
      metadata: *meta,
      spec: { renewTime: '2030-01-31T12:00:00.000120Z' },
    }
  - { apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: *meta, addressType: IPv4 }
  - {
      apiVersion: networking.k8s.io/v1,
      kind: Ingress,
      metadata: *meta,
      spec:
        {
          rules:
            [
              {
                http:
                  {
                    paths:
                      [
                        {
                          path: /,
                          pathType: Prefix,
                          backend: { service: { name: a, port: { number: 80 } } },
                        },
                      ],
                  },
              },
            ],
        },
    }
  - {
      apiVersion: networking.k8s.io/v1,
      kind: IngressClass,
      metadata: *meta,
      spec: { controller: example.test/a },
    }
  - {
      apiVersion: networking.k8s.io/v1,
      kind: NetworkPolicy,
      metadata: *meta,
      spec: { podSelector: {}, ingress: [{}] },
    }
  - { apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: *meta }
  - {
      apiVersion: rbac.authorization.k8s.io/v1,
      kind: ClusterRole,
      metadata: *meta,
      rules: [{ apiGroups: [''], resources: [pods], verbs: [get] }],
    }
  - {
      apiVersion: rbac.authorization.k8s.io/v1,
      kind: RoleBinding,
      metadata: *meta,
      roleRef: &role { kind: ClusterRole, name: a },
      subjects: [{ kind: User, name: a }],
    }
  - {
      apiVersion: rbac.authorization.k8s.io/v1,
      kind: ClusterRoleBinding,
      metadata: *meta,
      roleRef: *role,
    }
  - { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: *meta, value: -5 }
  - {
      apiVersion: node.k8s.io/v1,
      kind: RuntimeClass,
      metadata: *meta,
      handler: a,
      overhead: { podFixed: { cpu: 250m } },
    }
  - {
      apiVersion: storage.k8s.io/v1,
      kind: StorageClass,
      metadata: *meta,
      provisioner: example.test/a,
    }
  - { apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: *meta, spec: {} }
  - {
      apiVersion: storage.k8s.io/v1,
      kind: CSINode,
      metadata: *meta,
      spec: { drivers: [{ name: a, nodeID: a }] },
    }
  - {
      apiVersion: storage.k8s.io/v1,
      kind: CSIStorageCapacity,
      metadata: *meta,
      storageClassName: a,
      capacity: 1Ti,
    }
  - {
      apiVersion: storage.k8s.io/v1,
      kind: VolumeAttachment,
      metadata: *meta,
      spec: { attacher: a, nodeName: a, source: { persistentVolumeName: a } },
    }
  - {
      apiVersion: resource.k8s.io/v1,
      kind: DeviceClass,
      metadata: *meta,
      spec: { config: [{ opaque: { driver: example.test, parameters: { a: 1.5 } } }] },
    }
  - {
      apiVersion: resource.k8s.io/v1,
      kind: ResourceClaim,
      metadata: *meta,
      spec: { devices: { requests: [{ name: a, exactly: { deviceClassName: a } }] } },
    }
  - apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingAdmissionPolicy
    metadata: *meta
    spec:
      validations: [{ expression: 'true' }]
      matchConstraints:
        {
          resourceRules:
            &rules [
              {
                apiGroups: [none.test],
                apiVersions: [v1],
                resources: [none],
                operations: [CREATE],
              },
            ],
        }
  - {
      apiVersion: admissionregistration.k8s.io/v1,
      kind: MutatingWebhookConfiguration,
      metadata: *meta,
      webhooks:
        [
          {
            name: a.none.test,
            rules: *rules,
            sideEffects: None,
            admissionReviewVersions: [v1],
            clientConfig: { service: { namespace: default, name: a } },
          },
        ],
    }
