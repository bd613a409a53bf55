/** The patch of the `production` overlay. */
import { onlyIf, type Workload } from './workload.js';

export function renderProductionPatch(workload: Workload): string {
  const { setup, name, isExample } = workload;
  const isMesh = setup !== 'engine';
  return `\
apiVersion: apps/v1
kind: ${setup === 'statefulset' ? 'StatefulSet' : 'Deployment'}
metadata:
  name: ${name}
spec:
  template:
    spec:
${onlyIf(isMesh, renderSeparation(workload))}\
${onlyIf(!(isMesh && isExample), renderRestrictions(workload))}`;
}

const OWN_REVISION = `\
              # A rollout adds a pod before it removes one, so pods of two revisions may share a machine. Needs Kubernetes 1.31.
              matchLabelKeys: [pod-template-hash]
`;

function renderSeparation({ setup, name }: Workload): string {
  return `\
      # Each pod needs a machine of its own, so that the loss of one costs one vote. A pod without such a machine stays Pending.
${onlyIf(setup === 'statefulset', '      # So does a pod whose local volume is on the machine of another pod.\n')}\
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: ${name}
${onlyIf(setup === 'deployment', OWN_REVISION)}`;
}

function renderRestrictions({ name }: Workload): string {
  return `\
      # Passes Pod Security "restricted". The image must work as user 1000, write only to its volumes and /tmp, and bind no port below 1024.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: ${name}
          resources:
            # Raise this to what the application needs. No CPU limit, because a throttled node renews its lease and answers probes late.
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ['ALL']
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
`;
}
