# A fixed number of nodes with fixed names, which are the voters. They elect the leader without the API.
# The StatefulSet is called like its headless Service, as statefulSet() expects.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: demo
  labels:
    app.kubernetes.io/name: demo
spec:
  serviceName: demo
  # The same as CLUSTER_SIZE. To grow, raise both by one. To shrink, follow docs/deploy/kubernetes.md#shrink-it.
  replicas: 3
  # Parallel, because the first pod is ready only when there is a quorum.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A voter that restarted does not vote for one lease. The next one is replaced only after that.
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: demo
  template:
    metadata:
      labels:
        app.kubernetes.io/name: demo
    spec:
      serviceAccountName: demo
      # As process 1, Node would ignore a SIGTERM that comes while it loads.
      shareProcessNamespace: true
      # A Service called "cluster" would add variables that look like settings of the cluster.
      enableServiceLinks: false
      # Time for preStop (5 s), the end of leader work (10 s), and leaving.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        # Makes a new volume writable, and leaves the modes of its files alone later.
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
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
                    app.kubernetes.io/name: demo
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: demo
      containers:
        - name: demo
          image: nest-cluster-demo:latest
          ports:
            - name: http
              containerPort: 3000
            - name: cluster
              containerPort: 45893
            - name: cluster-data
              containerPort: 45894
          env:
            - name: PORT
              value: '3000'
            - name: CLUSTER_NAME
              value: '@nest-cluster/demo'
            - name: CLUSTER_STRATEGY
              value: statefulset
            - name: CLUSTER_SIZE
              value: '3'
            - name: CLUSTER_SERVICE
              value: demo
            - name: CLUSTER_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CLUSTER_PORT
              value: '45893'
            - name: CLUSTER_DATA_PORT
              value: '45894'
            - name: CLUSTER_STORE_DIRECTORY
              value: /data
            - name: CLUSTER_SECRET_FILE
              value: /etc/cluster/cluster-secret
            - name: CLUSTER_SHUTDOWN_TIMEOUT_MS
              value: '10000'
            - name: CLUSTER_MANAGEMENT_TOKEN
              valueFrom:
                secretKeyRef:
                  name: demo
                  key: management-token
          # A start may take two minutes if many pods start on the machine. The other probes begin after it.
          startupProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          # Fails only if the process does not answer. A restart ends neither a partition nor the loss of a quorum.
          livenessProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Succeeds if this node sees a quorum and has the store.
          # Fails after 15 s, because scaling down by several pods interrupts the quorum for some seconds.
          readinessProbe:
            httpGet:
              path: /health/ready
              port: http
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 5
          lifecycle:
            # The pod still answers until clients know that it is terminating. SIGTERM follows.
            preStop:
              exec:
                command: ['sleep', '5']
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
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /etc/cluster
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        # An import keeps its upload here.
        - name: tmp
          emptyDir: {}
        - name: secret
          secret:
            secretName: demo
            # 0440: the owner and the group of fsGroup may read.
            defaultMode: 288
            items:
              - key: cluster-secret
                path: cluster-secret
  # Needs a default storage class with block storage. Network file systems are not supported.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ['ReadWriteOnce']
        resources:
          requests:
            storage: 1Gi
