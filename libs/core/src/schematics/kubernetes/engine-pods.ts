/** The Deployment on an engine, with the objects beside it. */
import { asYamlText } from '../names.js';
import { onlyIf, renderOwnVariables, type Workload } from './workload.js';

export function renderEngine(workload: Workload): string {
  const beside = workload.isExample ? renderAutoscaler(workload) : renderService(workload);
  return [renderDeployment(workload), beside, renderBudget(workload)].join('---\n');
}

function renderDeployment({
  name,
  cluster,
  image,
  size,
  port,
  healthPath,
  variables,
  isExample,
}: Workload): string {
  const lines = Object.entries({ CLUSTER_NAME: asYamlText(cluster), ...variables }).map(
    ([key, value]) => `            - { name: ${key}, value: ${value} }\n`,
  );
  return `\
apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name} }
spec:
${onlyIf(!isExample, `  replicas: ${size}\n`)}\
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata: { labels: { app: ${name} } }
    spec:
      shareProcessNamespace: true # lets SIGTERM end a pod that still loads
${onlyIf(!isExample, '      enableServiceLinks: false # Services would add variables such as REDIS_PORT\n')}\
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: ${name} } }
      containers:
        - name: ${name}
          image: ${image}
          env:
            - { name: NODE_ENV, value: production }
${onlyIf(!isExample, `            - { name: PORT, value: '${port}' }\n`)}\
${lines.join('')}\
            - name: CLUSTER_ENGINE
              valueFrom: { secretKeyRef: { name: ${name}, key: engine } }
            - name: CLUSTER_MANAGEMENT_TOKEN
              valueFrom: { secretKeyRef: { name: ${name}, key: management-token${onlyIf(!isExample, ', optional: true')} } }
${onlyIf(!isExample, renderOwnVariables(name))}\
          resources: { requests: { cpu: 250m, memory: 256Mi } }
          readinessProbe:
            httpGet: { path: ${healthPath}/ready, port: ${port} }
            timeoutSeconds: 2
          livenessProbe:
            httpGet: { path: ${healthPath}/live, port: ${port} }
            timeoutSeconds: 5
          startupProbe: # allows two minutes for the start, including migrations
            httpGet: { path: ${healthPath}/live, port: ${port} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
`;
}

function renderAutoscaler({ name, size }: Workload): string {
  return `\
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: ${name} }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: ${name} }
  minReplicas: ${size}
  maxReplicas: 20
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: Utilization, averageUtilization: 70 } }
`;
}

function renderService({ name, port }: Workload): string {
  return `\
apiVersion: v1
kind: Service
metadata: { name: ${name}-http }
spec:
  selector: { app: ${name} }
  ports: [{ name: http, port: 80, targetPort: ${port} }]
`;
}

function renderBudget({ name }: Workload): string {
  return `\
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: ${name} }
spec:
  selector: { matchLabels: { app: ${name} } }
  maxUnavailable: 1 # one pod keeps serving while a machine is drained
  unhealthyPodEvictionPolicy: AlwaysAllow
`;
}
