# Any number of nodes with temporary names. They find each other through the API and elect the leader by a Lease. Can be scaled at any time.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: demo
  labels:
    app.kubernetes.io/name: demo
spec:
  replicas: 3
  strategy:
    type: RollingUpdate
    rollingUpdate:
      # New nodes join, and have the store, before old ones leave.
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: demo
  template:
    metadata:
      labels:
        app.kubernetes.io/name: demo
    spec:
      serviceAccountName: demo
      automountServiceAccountToken: true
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
        fsGroup: 1000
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
              value: kubernetes
            # A label of the headless Service, whose name an overlay may change.
            - name: CLUSTER_KUBERNETES_SELECTOR
              value: app.kubernetes.io/name=demo
            - name: CLUSTER_KUBERNETES_NODE_BASENAME
              value: demo
            - name: CLUSTER_KUBERNETES_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: CLUSTER_LEADERSHIP
              value: kubernetes
            # The name that the Role allows.
            - name: CLUSTER_KUBERNETES_LEASE
              value: demo
            # These pods have no disks, so a stop of all of them loses the schedules. A StatefulSet or an engine keeps them.
            - name: CLUSTER_SCHEDULES_IN_MEMORY
              value: 'true'
            - name: CLUSTER_ADVERTISE
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: CLUSTER_PORT
              value: '45893'
            - name: CLUSTER_DATA_PORT
              value: '45894'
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
