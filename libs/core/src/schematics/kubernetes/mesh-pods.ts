/** The StatefulSet and the Deployment of a mesh. */
import { asYamlText } from '../names.js';
import { onlyIf, renderOwnVariables, type Workload } from './workload.js';

/** The lines in which the pods of the two meshes differ. */
interface Differences {
  readonly discovery: string;
  readonly hasDisk: boolean;
}

export function renderStatefulSet(workload: Workload): string {
  const { name, size } = workload;
  const discovery = `\
            - name: CLUSTER_STRATEGY
              value: statefulset
            - name: CLUSTER_SIZE
              value: '${size}'
            - name: CLUSTER_SERVICE
              value: ${name}
            - name: CLUSTER_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
`;
  return `\
# A fixed number of nodes with fixed names, which are the voters. They elect the leader without the API.
# The StatefulSet is called like its headless Service, as statefulSet() expects.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ${name}
  labels:
    app.kubernetes.io/name: ${name}
spec:
  serviceName: ${name}
  # The same as CLUSTER_SIZE. To grow, raise both by one. To shrink, follow docs/deploy/kubernetes.md#shrink-it.
  replicas: ${size}
  # Parallel, because the first pod is ready only when there is a quorum.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A voter that restarted does not vote for one lease. The next one is replaced only after that.
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: ${name}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ${name}
    spec:
      serviceAccountName: ${name}
${renderPod(workload, { discovery, hasDisk: true })}\
  # Needs a default storage class with block storage. Network file systems are not supported.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ['ReadWriteOnce']
        resources:
          requests:
            storage: 1Gi
`;
}

export function renderDeployment(workload: Workload): string {
  const { name, size } = workload;
  const discovery = `\
            - name: CLUSTER_STRATEGY
              value: kubernetes
            # A label of the headless Service, whose name an overlay may change.
            - name: CLUSTER_KUBERNETES_SELECTOR
              value: app.kubernetes.io/name=${name}
            - name: CLUSTER_KUBERNETES_NODE_BASENAME
              value: ${name}
            - name: CLUSTER_KUBERNETES_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: CLUSTER_LEADERSHIP
              value: kubernetes
            # The name that the Role allows.
            - name: CLUSTER_KUBERNETES_LEASE
              value: ${name}
            # These pods have no disks, so a stop of all of them loses the schedules. A StatefulSet or an engine keeps them.
            - name: CLUSTER_SCHEDULES_IN_MEMORY
              value: 'true'
            - name: CLUSTER_ADVERTISE
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
`;
  return `\
# Any number of nodes with temporary names. They find each other through the API and elect the leader by a Lease. Can be scaled at any time.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ${name}
  labels:
    app.kubernetes.io/name: ${name}
spec:
  replicas: ${size}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      # New nodes join, and have the store, before old ones leave.
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: ${name}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ${name}
    spec:
      serviceAccountName: ${name}
      automountServiceAccountToken: true
${renderPod(workload, { discovery, hasDisk: false })}`;
}

const USER = `\
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
`;

const DISK_GROUP = `\
        # Makes a new volume writable, and leaves the modes of its files alone later.
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
`;

const NODE_ENV = `\
            - name: NODE_ENV
              value: production
`;

const DISK_VARIABLE = `\
            - name: CLUSTER_STORE_DIRECTORY
              value: /data
`;

const OPTIONAL_TOKEN = '                  optional: true\n';

const LIMITS = `\
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            # No CPU limit, because a throttled node renews its lease and answers probes late.
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ['ALL']
`;

const REQUESTS = `\
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
`;

const DISK_MOUNT = `\
            - name: data
              mountPath: /data
`;

const TMP_MOUNT = `\
            - name: tmp
              mountPath: /tmp
`;

const TMP_VOLUME = `\
        # An import keeps its upload here.
        - name: tmp
          emptyDir: {}
`;

function renderPod(
  { name, cluster, image, port, healthPath, isExample }: Workload,
  { discovery, hasDisk }: Differences,
): string {
  return `\
      # As process 1, Node would ignore a SIGTERM that comes while it loads.
      shareProcessNamespace: true
      # A Service called "cluster" would add variables that look like settings of the cluster.
      enableServiceLinks: false
      # Time for preStop (5 s), the end of leader work (10 s), and leaving.
      terminationGracePeriodSeconds: 30
      securityContext:
${onlyIf(isExample, USER)}\
${hasDisk ? DISK_GROUP : '        fsGroup: 1000\n'}\
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: ${name}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: ${name}
      containers:
        - name: ${name}
          image: ${image}
          ports:
            - name: http
              containerPort: ${port}
            - name: cluster
              containerPort: 45893
            - name: cluster-data
              containerPort: 45894
          env:
${onlyIf(!isExample, NODE_ENV)}\
            - name: PORT
              value: '${port}'
            - name: CLUSTER_NAME
              value: ${asYamlText(cluster)}
${discovery}\
            - name: CLUSTER_PORT
              value: '45893'
            - name: CLUSTER_DATA_PORT
              value: '45894'
${onlyIf(hasDisk, DISK_VARIABLE)}\
            - name: CLUSTER_SECRET_FILE
              value: /etc/cluster/cluster-secret
            - name: CLUSTER_SHUTDOWN_TIMEOUT_MS
              value: '10000'
            - name: CLUSTER_MANAGEMENT_TOKEN
              valueFrom:
                secretKeyRef:
                  name: ${name}
                  key: management-token
${onlyIf(!isExample, OPTIONAL_TOKEN + renderOwnVariables(name))}\
          # A start may take two minutes if many pods start on the machine. The other probes begin after it.
          startupProbe:
            httpGet:
              path: ${healthPath}/live
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          # Fails only if the process does not answer. A restart ends neither a partition nor the loss of a quorum.
          livenessProbe:
            httpGet:
              path: ${healthPath}/live
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Succeeds if this node sees a quorum and has the store.
          # Fails after 15 s, because scaling down by several pods interrupts the quorum for some seconds.
          readinessProbe:
            httpGet:
              path: ${healthPath}/ready
              port: http
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 5
          lifecycle:
            # The pod still answers until clients know that it is terminating. SIGTERM follows.
            preStop:
              exec:
                command: ['sleep', '5']
${isExample ? LIMITS : REQUESTS}\
          volumeMounts:
${onlyIf(hasDisk, DISK_MOUNT)}\
            - name: secret
              mountPath: /etc/cluster
              readOnly: true
${onlyIf(isExample, TMP_MOUNT)}\
      volumes:
${onlyIf(isExample, TMP_VOLUME)}\
        - name: secret
          secret:
            secretName: ${name}
            # 0440: the owner and the group of fsGroup may read.
            defaultMode: 288
            items:
              - key: cluster-secret
                path: cluster-secret
`;
}
